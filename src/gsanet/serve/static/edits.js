// Edits of the open clip: grow, feather, invert, crop, and the size and place of the subject. A drag on the image moves it.

import { $ } from './page.js';

const SLIDERS = ['grow', 'feather', 'scale', 'move-x', 'move-y'], BOXES = ['invert', 'crop'];
const DRAG = 5; // pixels from which a movement is no click

const number = id => Number($(id).value);

export class Edits {
  constructor(editor) {
    this.editor = editor;
    for (const id of [...SLIDERS, ...BOXES]) $(id).addEventListener('input', () => this.#change());
    $('reset').onclick = () => {
      this.show();
      this.#change();
    };
    $('canvas').addEventListener('pointerdown', event => this.#press(event));
    $('canvas').addEventListener('pointermove', event => this.#drag(event));
    $('frame').addEventListener('click', event => { // the end of a drag
      if (this.drag?.moved && event.target === $('canvas')) event.stopPropagation();
    }, true);
  }

  /** The edits as options of an export. */
  get options() {
    return {
      grow: number('grow'),
      feather: number('feather'),
      invert: $('invert').checked,
      crop: $('crop').checked,
      scale: number('scale') / 100,
      move: [number('move-x') / 100, number('move-y') / 100],
    };
  }

  /** Sets the tools to the stored values of a clip, or to their defaults. */
  show(values = {}) {
    for (const id of SLIDERS) $(id).value = values[id] ?? $(id).defaultValue;
    for (const id of BOXES) $(id).checked = values[id] ?? false;
    for (const id of ['grow', 'feather', 'scale']) $(`${id}-value`).textContent = $(id).value;
    $('reset').disabled = SLIDERS.every(id => $(id).value === $(id).defaultValue) && !BOXES.some(id => $(id).checked);
    this.editor.compositor.edits = this.options;
  }

  #change() {
    const { compositor, downloads, history, things } = this.editor;
    const edits = Object.fromEntries([...SLIDERS.map(id => [id, $(id).value]), ...BOXES.map(id => [id, $(id).checked])]);
    history.keep({ edits });
    this.show(edits);
    things.point();
    compositor.draw();
    downloads.draw();
  }

  #press({ isPrimary, button, pointerId, clientX, clientY }) {
    if (!isPrimary || button) return;
    this.drag = { from: [clientX, clientY], move: [number('move-x'), number('move-y')], moved: false };
    $('canvas').setPointerCapture(pointerId);
  }

  #drag({ isPrimary, pointerId, clientX, clientY, target }) {
    const { drag } = this;
    if (!isPrimary || !target.hasPointerCapture(pointerId)) return;
    const [right, down] = [clientX - drag.from[0], clientY - drag.from[1]];
    drag.moved ||= Math.hypot(right, down) > DRAG;
    if (!drag.moved) return;
    $('move-x').value = drag.move[0] + 100 * right / target.clientWidth;
    $('move-y').value = drag.move[1] + 100 * down / target.clientHeight;
    this.#change();
  }
}
