// Background and effects of the open clip: reads the tools and sets what the compositor draws.

import { backgroundFiles } from './background_files.js';
import { openBackground } from './own_background.js';
import { $, notice } from './page.js';
import { change, clip } from './store.js';

const COLORS = ['color', 'tint-color'];

export class Look {
  /** `onChange()` is called after each change. */
  constructor(compositor, history, onChange) {
    Object.assign(this, { compositor, history, onChange });
    this.own = null; // background that the person has chosen: {id, media}, with the media of own_background.js
    this.playhead = [0, false]; // seconds since the start of the part, and whether it moves
    for (const input of document.querySelectorAll('[name=background], #color, #edge, #tint, #tint-color')) {
      input.addEventListener('input', () => this.#keep(input.name === 'background'));
    }
    for (const id of ['compare', 'compare-slider']) $(id).addEventListener('input', () => this.#update());
    $('title-text').addEventListener('input', () => this.showDefault());
    $('background-choose').onclick = () => $('background-file').click();
    const tile = document.querySelector('[name=background][value=file]');
    tile.parentElement.onclick = event => { // a label clicks its input, too, and so do arrow keys
      if (event.target !== tile && !this.#stored.file) $('background-file').click();
    };
    $('background-file').onclick = event => { event.target.value = ''; }; // another clip may get the same file
    $('background-file').oncancel = () => this.show();
    $('background-file').onchange = event => {
      if (event.target.files.length) this.choose(event.target.files[0]);
    };
  }

  /** Image or video behind the object, for a download; undefined if the background needs none. */
  async file(isSingleFrame) {
    await this.loading;
    if (this.compositor.look.background !== 'file') return undefined;
    return this.scene ? (await fetch(this.scene.src)).blob() : this.own?.media?.fileFor(isSingleFrame);
  }

  /** Identifies that image or video. */
  get fileId() { return this.scene?.src ?? this.own?.id; }

  /** Shows a moving background at some seconds after the start of the part. */
  showAt(...playhead) {
    const media = this.own?.media;
    this.playhead = playhead;
    if (!media || this.scene || this.compositor.look.background !== 'file') return;
    media.show(...playhead, () => { if (media === this.own?.media && !this.scene) this.compositor.showBackdrop(media.source); });
  }

  /** Whether the background is the clip only because of a title. */
  get followsTitle() { return !this.#stored.background && this.#default === 'original'; }

  /** Until the person chooses a background, it follows the title. */
  showDefault() {
    const input = document.querySelector(`[name=background][value=${this.#default}]`);
    if (this.#stored.background || input.checked) return;
    input.checked = true;
    this.#update();
  }

  /** As with --behind, the clip is the default background of a title. */
  get #default() { return $('title-text').value.trim() ? 'original' : 'transparent'; }

  /** Shows the look of the open clip. */
  show() {
    const { background = this.#default, tint = false, file } = this.#stored;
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

  #keep(choosesBackground) {
    const { value } = document.querySelector('[name=background]:checked');
    const background = choosesBackground || value !== this.#default ? value : this.#stored.background && value;
    $('background-choose').hidden = background !== 'file';
    if (choosesBackground) notice('background');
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
    $('match-light').disabled = !['color', 'file'].includes(look.background);
    $('tint-color').hidden = !look.tint;
    $('compare-slider').hidden = !$('compare').checked;
    $('color-swatch').style.background = look.color;
    compositor.backdrop = scene ? scene.complete && scene : own?.media?.source;
    this.showAt(...this.playhead);
    compositor.draw();
    this.onChange();
  }

  #setOwn(own) {
    this.own?.media?.close();
    this.own = own;
  }

  /** Stores a file with the open clip, and shows it. */
  async choose(file) {
    const { key } = this.history, { name, type } = file, id = Date.now();
    const media = await openBackground(file, type).catch(() => null);
    try {
      if (!media) throw new Error('this browser cannot show it. Choose another image or video.');
      await backgroundFiles.put(key, file);
      notice('background');
      this.#setOwn({ id, media });
      change(key, { look: { ...clip(key)?.look, background: 'file', file: { id, name, type } } });
    } catch (error) {
      notice('background', `${name}: ${error.message}`);
    }
    this.show();
  }

  async #load({ id, name, type }) {
    try {
      const file = await backgroundFiles.get(this.history.key), media = await openBackground(file, type);
      if (this.own?.id === id) this.#setOwn({ id, media });
    } catch {
      notice('background', `The background ${name} cannot be loaded. Choose it again.`);
    }
    this.#update();
  }
}
