// Whole things of the paused frame that are no object of their own. A click adds or removes one, in a new job.

import { getThings, wait } from './api.js';
import { SIDE } from './objects.js';
import { $, element } from './page.js';

const NAMES = { person: 'Person', animal: 'Animal', other: 'Thing' };
const DELAY = 0.25; // seconds for which a frame must stay before its request

export class Things {
  constructor(editor) {
    this.editor = editor;
    this.key = null; // job and frame of the list
    this.list = [];
  }

  /** The job and the frame that is shown, if things can be chosen there. */
  get #wanted() {
    const { id, job, player, corrections } = this.editor;
    return job?.state === 'done' && !corrections.active && (!player.playing || job.media === 'image') ? `${id}/${player.index}` : null;
  }

  /** Shows which things are chosen, and asks for those of another frame. */
  draw() {
    if (this.key !== this.#wanted) {
      this.#show(null, []);
      this.#ask();
    }
    $('things').inert = Boolean(this.editor.corrections.sending);
    for (const thing of this.list) thing.button.ariaPressed = String(this.#isChosen(thing));
  }

  /** The thing at a place of the canvas, from 0 to 1 in both directions. */
  at(x, y) {
    if (!this.list.length) return undefined;
    const [left, top, width, height] = this.#crop, context = $('pointed').getContext('2d');
    context.resetTransform();
    return this.list.find(({ path }) => context.isPointInPath(path, left + x * width, top + y * height, 'evenodd'));
  }

  /** Outlines a thing, or none. It shows above the background, which may hide it. */
  point(thing) {
    if (thing === this.pointed) return;
    const canvas = $('pointed');
    this.pointed = thing;
    canvas.hidden = !thing;
    $('canvas').style.cursor = thing ? 'pointer' : '';
    if (!thing) return;
    const [left, top, width, height] = this.#crop, context = canvas.getContext('2d');
    [canvas.width, canvas.height] = [canvas.clientWidth, canvas.clientHeight].map(side => side * devicePixelRatio);
    context.scale(canvas.width / width, canvas.height / height);
    context.translate(-left, -top);
    Object.assign(context, { strokeStyle: '#ffbf4d', lineJoin: 'round', lineWidth: 6 * width / canvas.clientWidth });
    context.stroke(thing.path);
    this.#fill(context, thing);
  }

  toggle(thing) {
    const { corrections } = this.editor;
    this.point();
    if (!corrections.sending) corrections.setThing(thing.point, !this.#isChosen(thing));
  }

  #isChosen({ object }) { return object > 0 && !this.editor.compositor.removed.has(object); }

  /** The part of the frame that the canvas shows: x, y, width and height in pixels. */
  get #crop() {
    const { compositor, job } = this.editor;
    return compositor.crop.map((part, i) => part * (i % 2 ? job.height : job.width));
  }

  /** Asks for one frame at a time, so that moving through the clip does not delay clicks. */
  async #ask() {
    const key = this.#wanted, { id, preview, player: { index } } = this.editor;
    if (!key || this.asking) return;
    this.asking = true;
    await wait(DELAY);
    try {
      if (key === this.#wanted) {
        const things = await getThings(id, preview.time(index)), image = await createImageBitmap((await preview.file(index))[0]);
        if (key === this.#wanted) this.#show(key, things, image);
      }
    } catch {
      this.#show(key, []); // "Correct" still works, and reports the error
    }
    this.asking = false;
    this.draw();
  }

  #show(key, things, image) {
    this.point();
    this.image?.close();
    Object.assign(this, { key, image, list: things });
    for (const thing of things) {
      thing.path = new Path2D(thing.outline.map(polygon => `M${polygon.join(' ')}Z`).join(''));
      thing.button = element('button', {
        ariaLabel: NAMES[thing.kind],
        onclick: () => this.toggle(thing),
        onpointerenter: () => this.point(thing),
        onpointerleave: () => this.point(),
      }, this.#thumbnail(thing));
    }
    $('things').replaceChildren(...things.map(({ button }) => button));
  }

  #thumbnail(thing) {
    const canvas = element('canvas', { width: SIDE, height: SIDE }), context = canvas.getContext('2d');
    const [[left, right], [top, bottom]] = [0, 1].map(axis => thing.outline.flat().map(point => point[axis]))
      .map(values => [Math.min(...values), Math.max(...values)]);
    const side = 1.15 * Math.max(right - left, bottom - top);
    context.scale(SIDE / side, SIDE / side);
    context.translate((side - left - right) / 2, (side - top - bottom) / 2);
    this.#fill(context, thing);
    return canvas;
  }

  /** Draws the pixels of a thing into a context whose units are pixels of the frame. */
  #fill(context, { path }) {
    const { width, height } = this.editor.job;
    context.clip(path, 'evenodd');
    context.drawImage(this.image, 0, 0, width, height);
  }
}
