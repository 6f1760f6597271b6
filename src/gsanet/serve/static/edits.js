// Edits of the open clip, with the names of an export. Each finished change is a step of the history.

import { $, notice } from './page.js';
import { TITLE_TOOLS, Title } from './title.js';

const OF_SUBJECT = ['fill-holes', 'grow', 'feather', 'scale', 'move-x', 'move-y', 'outline-width', 'outline-color', 'margin']; // Reset clears these, and the boxes
const VALUES = [...OF_SUBJECT, 'blur', 'resolution', ...TITLE_TOOLS];
const BOXES = ['harden', 'match-light', 'invert', 'crop', 'center', 'outline', 'shadow'];
const HIDING_BLUR = '40'; // the default with Invert, which must hide a face. The server uses the same value.

const aspects = () => [...document.querySelectorAll('[name=aspect]')];
const number = id => Number($(id).value);

/** Gives the blur the default for the new state of Invert, unless the user has chosen a strength. */
function switchDefaultBlur() {
  const blur = $('blur'), [before, after] = $('invert').checked ? [blur.defaultValue, HIDING_BLUR] : [HIDING_BLUR, blur.defaultValue];
  if (blur.value === before) blur.value = after;
}

export class Edits {
  constructor(editor) {
    this.editor = editor;
    this.title = new Title(() => this.#draw());
    $('invert').addEventListener('input', switchDefaultBlur);
    $('resolution').addEventListener('change', () => this.#takeResolution());
    for (const input of [...VALUES.map($), ...BOXES.map($), ...aspects()]) {
      input.addEventListener('input', () => this.#draw());
      input.addEventListener('change', () => this.commit());
    }
    $('title-text').addEventListener('input', () => this.#saveTyping());
    $('title-text').addEventListener('change', () => { this.typing = false; });
    $('reset').onclick = () => {
      const values = this.#values;
      for (const id of [...OF_SUBJECT, ...BOXES]) delete values[id];
      this.show(values);
      this.commit();
    };
  }

  /** The edits as options of an export. */
  get options() {
    const outlined = $('outline').checked;
    return {
      fill_holes: number('fill-holes') / 100,
      harden: $('harden').checked,
      grow: number('grow'),
      feather: number('feather'),
      invert: $('invert').checked,
      crop: $('crop').checked,
      aspect: this.resolution ? undefined : this.#values.aspect || undefined,
      resolution: this.resolution || undefined,
      margin: $('center').checked ? number('margin') / 100 : undefined,
      shadow: $('shadow').checked,
      match_light: $('match-light').checked,
      outline: outlined ? $('outline-color').value : undefined,
      outline_width: outlined ? number('outline-width') : undefined,
      blur: number('blur'),
      scale: number('scale') / 100,
      move: [number('move-x') / 100, number('move-y') / 100],
    };
  }

  /** The values of the tools, as a step stores them. */
  get #values() {
    return Object.fromEntries([
      ...VALUES.map(id => [id, $(id).value]),
      ...BOXES.map(id => [id, $(id).checked]),
      ['aspect', aspects().find(input => input.checked).value],
    ]);
  }

  /** Sets the tools to the values of a step, or to their defaults. */
  show(values = {}) {
    for (const id of VALUES) {
      const value = values[id] ?? $(id).defaultValue;
      if ($(id).value !== value) $(id).value = value; // an assignment would interrupt an input method
    }
    for (const id of BOXES) $(id).checked = values[id] ?? false;
    for (const input of aspects()) input.checked = input.value === (values.aspect ?? '');
    this.resolution = $('resolution').value;
    this.#draw();
  }

  /** Shows the edits of the current step. */
  showStep() {
    this.show(this.editor.history.step.edits);
    this.stored = JSON.stringify(this.#values);
    this.typing = false;
  }

  /** Sets the size of the subject, and then its place, which `moveFor(scale)` returns. `commit` ends the change. */
  place(scale, moveFor) {
    $('scale').value = 100 * scale; // the slider limits and rounds it
    [$('move-x').value, $('move-y').value] = moveFor(number('scale') / 100).map(part => 100 * part);
    this.#draw();
  }

  /** Adds a step if the tools differ from the current one. */
  commit() {
    if (JSON.stringify(this.#values) !== this.stored) this.editor.history.add({ edits: this.#values });
  }

  /** Uses the typed resolution once it is complete. The server checks it. */
  #takeResolution() {
    this.resolution = $('resolution').value = $('resolution').value.trim().replace(/\s*[x×*]\s*/i, 'x');
    notice('download');
    this.#draw();
  }

  /** Stores the title after each key. All keys up to the next other change are one step. */
  #saveTyping() {
    const { history } = this.editor, changes = { edits: this.#values };
    if (this.typing) history.amend(changes); else history.add(changes);
    this.typing = true;
  }

  #draw() {
    const { compositor, downloads, placement, things } = this.editor;
    for (const id of ['fill-holes', 'grow', 'feather', 'scale', 'outline-width', 'margin', 'blur']) $(`${id}-value`).textContent = $(id).value;
    $('outline-style').hidden = !$('outline').checked;
    $('margin-style').hidden = !$('center').checked;
    $('aspects').disabled = Boolean(this.resolution); // it has a shape of its own
    $('reset').disabled = OF_SUBJECT.every(id => $(id).value === $(id).defaultValue) && !BOXES.some(id => $(id).checked);
    $('title-style').hidden = $('title-color').hidden = !this.title.value;
    compositor.edits = { ...this.options, title: this.title.value };
    things.point();
    compositor.draw();
    placement.draw();
    downloads.draw();
  }
}
