// Background and effects of the open clip: reads the tools and sets what the compositor draws.

import { backgroundFiles } from './background_files.js';
import { $, element, notice } from './page.js';
import { change, clip } from './store.js';

const COLORS = ['color', 'tint-color'];

/** An image, or a playing video. */
async function decode(file, type) {
  if (!type.startsWith('video/')) return createImageBitmap(file);
  const video = element('video', { muted: true, loop: true, playsInline: true, src: URL.createObjectURL(new Blob([file], { type })) });
  await video.play();
  return video;
}

export class Look {
  /** `onChange()` is called after each change. */
  constructor(compositor, history, onChange) {
    Object.assign(this, { compositor, history, onChange });
    this.own = null; // background that the person has chosen: {id, source, file}
    for (const input of document.querySelectorAll('[name=background], #color, #edge, #tint, #tint-color')) {
      input.addEventListener('input', () => this.#keep());
    }
    for (const id of ['compare', 'compare-slider']) $(id).addEventListener('input', () => this.#update());
    $('title-text').addEventListener('input', () => { // as with --behind, the clip is the default background of a title
      if (this.#stored.background) return;
      document.querySelector('[name=background][value=original]').checked = true;
      this.#keep();
    });
    $('background-choose').onclick = () => $('background-file').click();
    const tile = document.querySelector('[name=background][value=file]');
    tile.parentElement.onclick = event => { // a label clicks its input, too, and so do arrow keys
      if (event.target !== tile && !this.#stored.file) $('background-file').click();
    };
    $('background-file').onclick = event => { event.target.value = ''; }; // another clip may get the same file
    $('background-file').oncancel = () => this.show();
    $('background-file').onchange = event => {
      if (event.target.files.length) this.#choose(event.target.files[0]);
    };
  }

  /** Image or video behind the object, for a download; undefined if the background needs none. */
  async file() {
    await this.loading;
    if (this.compositor.look.background !== 'file') return undefined;
    return this.scene ? (await fetch(this.scene.src)).blob() : this.own?.file;
  }

  /** Shows the look of the open clip. */
  show() {
    const { background = 'transparent', tint = false, file } = this.#stored;
    for (const input of document.querySelectorAll('[name=background]')) input.checked = input.value === background;
    for (const id of COLORS) $(id).value = this.#stored[id] ?? $(id).defaultValue;
    $('tint').checked = tint;
    $('edge').value = this.history.clip.edge ?? $('edge').defaultValue;
    if (file?.id !== this.own?.id) {
      this.#setOwn(file && { id: file.id });
      if (file) this.loading = this.#load(file);
    }
    this.#update();
  }

  /** The values of the tools, and the own `file` as {id, name, type}. */
  get #stored() { return this.history.clip.look ?? {}; }

  #keep() {
    const background = document.querySelector('[name=background]:checked').value;
    $('background-choose').hidden = background !== 'file';
    if (background === 'file' && !this.own) return; // the person is choosing one
    const colors = Object.fromEntries(COLORS.map(id => [id, $(id).value]));
    this.history.keep({ look: { ...this.#stored, ...colors, background, tint: $('tint').checked }, edge: $('edge').value });
    this.#update();
  }

  #update() {
    const { compositor, own } = this, { look } = compositor, chosen = document.querySelector('[name=background]:checked');
    const scene = this.scene = chosen.parentElement.querySelector('img'); // a background of this page
    if (scene) scene.onload = () => this.#update(); // if it is not loaded yet
    look.background = scene ? 'file' : chosen.value;
    look.color = $('color').value;
    look.tint = $('tint').checked;
    look.tintColor = $('tint-color').value;
    look.threshold = (100 - $('edge').value) / 100;
    look.split = $('compare').checked ? $('compare-slider').value / 1000 : 0;
    $('background-choose').hidden = chosen.value !== 'file';
    $('color').hidden = look.background !== 'color';
    $('blur-strength').hidden = look.background !== 'blur';
    $('tint-color').hidden = !look.tint;
    $('compare-slider').hidden = !$('compare').checked;
    $('color-swatch').style.background = look.color;
    compositor.backdrop = scene ? scene.complete && scene : own?.source;
    compositor.draw();
    this.onChange();
  }

  #setOwn(own) {
    this.own?.source?.pause?.();
    URL.revokeObjectURL(this.own?.source?.src);
    this.own = own;
  }

  /** Stores a file with the open clip, and shows it. */
  async #choose(file) {
    const { key } = this.history, { name, type } = file, id = Date.now();
    const source = await decode(file, type).catch(() => null);
    try {
      if (!source) throw new Error('this browser cannot show it. Choose another image or video.');
      await backgroundFiles.put(key, file);
      this.#setOwn({ id, source, file });
      change(key, { look: { ...clip(key)?.look, background: 'file', file: { id, name, type } } });
    } catch (error) {
      notice('background', `${name}: ${error.message}`);
    }
    this.show();
  }

  async #load({ id, name, type }) {
    try {
      const file = await backgroundFiles.get(this.history.key), source = await decode(file, type);
      if (this.own?.id === id) this.#setOwn({ id, source, file });
    } catch {
      notice('background', `The background ${name} cannot be loaded. Choose it again.`);
    }
    this.#update();
  }
}
