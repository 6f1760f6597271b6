// Background and effects: reads the tools and sets what the compositor draws.

import { $, element, notice } from './page.js';
import { settings, store } from './store.js';

const KEPT = ['color', 'tint', 'tint-color', 'quality', 'commercial']; // settings that the next visit begins with, with the background

export class Look {
  /** `onChange()` is called after each change. */
  constructor(compositor, onChange) {
    this.compositor = compositor;
    this.onChange = onChange;
    this.own = null; // background that the person has chosen: {source, file}
    this.#restore();
    for (const input of document.querySelectorAll('[name=background], #color, #edge, #tint, #tint-color, #compare, #compare-slider, #quality, #commercial')) {
      input.addEventListener('input', () => this.#update());
    }
    $('background-choose').onclick = () => $('background-file').click();
    const tile = document.querySelector('[name=background][value=file]');
    tile.parentElement.onclick = event => { // a label clicks its input, too, and so do arrow keys
      if (event.target !== tile && !this.own) $('background-file').click();
    };
    $('background-file').oncancel = () => this.#restore();
    $('background-file').onchange = event => {
      if (event.target.files.length) this.#load(event.target.files[0]);
    };
    this.#update();
  }

  setEdge(value) {
    $('edge').value = value;
    this.#update();
  }

  /** Image or video behind the object, for a download; undefined if the background needs none. */
  async file() {
    if (this.compositor.look.background !== 'file') return undefined;
    return this.scene ? (await fetch(this.scene.src)).blob() : this.own.file;
  }

  /** Sets the tools as they were when something last changed. */
  #restore() {
    const stored = { background: 'transparent', ...settings() };
    for (const input of document.querySelectorAll('[name=background]')) if (input.value === stored.background) input.checked = true;
    for (const id of KEPT.filter(id => id in stored)) $(id)[$(id).type === 'checkbox' ? 'checked' : 'value'] = stored[id];
  }

  #update() {
    const { compositor, own } = this, { look } = compositor, chosen = document.querySelector('[name=background]:checked');
    $('background-choose').hidden = chosen.value !== 'file';
    if (chosen.value === 'file' && !own) return; // the person is choosing one
    const scene = this.scene = chosen.parentElement.querySelector('img'); // a background of this page
    if (scene) scene.onload = () => this.#update(); // if it is not loaded yet
    look.background = scene ? 'file' : chosen.value;
    look.color = $('color').value;
    look.tint = $('tint').checked;
    look.tintColor = $('tint-color').value;
    look.threshold = (100 - $('edge').value) / 100;
    look.split = $('compare').checked ? $('compare-slider').value / 1000 : 0;
    $('color').hidden = look.background !== 'color';
    $('blur-strength').hidden = look.background !== 'blur';
    $('tint-color').hidden = !look.tint;
    $('compare-slider').hidden = !$('compare').checked;
    $('color-swatch').style.background = look.color;
    compositor.backdrop = scene ? scene.complete && scene : own?.source;
    compositor.draw();
    const kept = Object.fromEntries(KEPT.map(id => [id, $(id).type === 'checkbox' ? $(id).checked : $(id).value]));
    store({ ...kept, background: chosen.value === 'file' ? settings().background : chosen.value });
    this.onChange();
  }

  async #load(file) {
    const video = file.type.startsWith('video/') && element('video', { muted: true, loop: true, playsInline: true, src: URL.createObjectURL(file) });
    try {
      if (video) await video.play();
      this.own = { source: video || await createImageBitmap(file), file };
    } catch {
      notice('background', `${file.name} cannot be shown by this browser. Choose another image or video.`);
      this.#restore();
    }
    this.#update();
  }
}
