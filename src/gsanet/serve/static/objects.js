// Objects of the clip: a click on the small image of the best view removes one or brings it back. So does a click on one in a paused frame.

import { $, element, placeOf } from './page.js';
import { decodeMask } from './preview.js';

export const SIDE = 96; // of a small image, in pixels

export class Objects {
  constructor(editor) {
    const { compositor, history, player, things } = editor, canvas = $('canvas');
    Object.assign(this, { editor, compositor, history, ids: [] });
    const at = event => { // the object that a click changes; 0 if the click plays or pauses
      const id = compositor.objectAt(...placeOf(event));
      return (player.playing && editor.job?.media !== 'image') || this.#isLast(id) || this.#removing.includes(id) ? 0 : id;
    };
    canvas.onpointermove = event => {
      const thing = things.at(...placeOf(event));
      things.point(thing);
      this.#point(thing ? 0 : at(event));
    };
    canvas.onpointerleave = () => {
      things.point();
      this.#point(0);
    };
    canvas.onclick = event => {
      const thing = things.at(...placeOf(event));
      if (thing) things.toggle(thing);
      else if (at(event)) this.#toggle(at(event));
      else player.play(!player.playing);
    };
  }

  /** Shows which objects the current step and its job remove. */
  showStep() {
    this.compositor.removed = new Set([...this.history.step.removed, ...this.#removing]);
    this.ids.forEach((id, i) => {
      const isFinal = this.#removing.includes(id), title = isFinal ? 'The correction removes this object. Undo brings it back' : '';
      Object.assign($('objects').children[i], { ariaPressed: String(!this.compositor.removed.has(id)), disabled: isFinal, title });
    });
    $('separate').hidden = !this.kept?.length || this.preview.length < 2 || this.removed.every(id => this.#removing.includes(id));
    $('again').disabled = this.kept?.length === 0;
    this.compositor.draw();
  }

  /** IDs of the objects that an unfinished correction removes. */
  get #removing() { return this.editor.files.statuses.get(this.history.step.id)?.removing ?? []; }

  /** IDs of the objects that are not removed; undefined for all. */
  get kept() {
    const kept = this.ids.filter(id => !this.compositor.removed.has(id));
    return kept.length < this.ids.length ? kept : undefined;
  }

  /** IDs of the objects that are removed. */
  get removed() { return this.ids.filter(id => this.compositor.removed.has(id)); }

  /** Finds the objects in the frames of a preview. */
  update(preview) {
    const ids = [...new Set(preview.frames.flatMap(frame => frame[4]))].sort((a, b) => a - b);
    if (`${ids}` !== `${this.ids}`) { // new buttons would lose the keyboard focus
      $('objects').replaceChildren(...ids.map(id => element('button', {
        ariaLabel: `Object ${id}`,
        onclick: () => this.#toggle(id),
        onpointerenter: () => this.#point(id),
        onpointerleave: () => this.#point(0),
      })));
    }
    Object.assign(this, { ids, preview });
    ids.forEach((id, i) => this.#drawBestView($('objects').children[i], id));
    this.showStep();
  }

  /** Replaces the image of a button if its object has a better view by now. */
  async #drawBestView(button, id) {
    const { preview } = this, index = preview.bestView(id), view = `${preview.url} ${preview.frames[index]}`;
    if (button.view === view) return;
    button.view = view;
    try {
      const canvas = await objectImage(preview, index, id);
      if (button.view === view) button.replaceChildren(canvas);
    } catch {
      button.view = null; // it works without its image
    }
  }

  #point(id) {
    if (this.compositor.pointed === id) return;
    this.compositor.pointed = id;
    $('canvas').classList.toggle('pointing', id > 0);
    this.compositor.draw();
  }

  /** Whether the image would be empty without this object. */
  #isLast(id) { return !this.compositor.removed.has(id) && (this.kept ?? this.ids).length < 2; }

  #toggle(id) {
    const { removed } = this.history.step;
    this.#point(0);
    this.history.add({ removed: removed.includes(id) ? removed.filter(other => other !== id) : [...removed, id] });
  }
}

/** A small canvas with an object, cut out of a frame. */
async function objectImage(preview, index, id) {
  const [imageFile, maskFile] = await preview.file(index), canvas = element('canvas', { width: SIDE, height: SIDE });
  const [image, mask] = [await createImageBitmap(imageFile), await decodeMask(maskFile)], { width, height } = mask;
  const context = element('canvas', { width, height }).getContext('2d');
  context.drawImage(mask, 0, 0);
  const pixels = context.getImageData(0, 0, width, height), { data } = pixels;
  let [left, top, right, bottom] = [width, height, 0, 0];
  for (let i = 0; i < width * height; i++) {
    const isOwn = data[4 * i] >= 128 && data[4 * i + 1] + 256 * data[4 * i + 2] === id;
    data[4 * i + 3] = isOwn ? 255 : 0;
    if (!isOwn) continue;
    const x = i % width, y = Math.floor(i / width);
    [left, top, right, bottom] = [Math.min(left, x), Math.min(top, y), Math.max(right, x + 1), Math.max(bottom, y + 1)];
  }
  if (!right) [left, top, right, bottom] = [0, 0, width, height];
  context.putImageData(pixels, 0, 0);
  context.globalCompositeOperation = 'source-in';
  context.drawImage(image, 0, 0, width, height);
  const side = 1.15 * Math.max(right - left, bottom - top), small = canvas.getContext('2d');
  small.scale(SIDE / side, SIDE / side);
  small.drawImage(context.canvas, (side - left - right) / 2, (side - top - bottom) / 2);
  return canvas;
}
