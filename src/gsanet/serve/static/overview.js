// The overview: a grid with the cut-out of each frame. Only the rows in view exist, so its cost does not grow with the clip.

import { wait } from './api.js';
import { bindKeys, isReserved } from './keys.js';
import { $, countUncorrected, element, progressText } from './page.js';
import { cropAround, thumbnail } from './thumbnails.js';
import { clamp } from './zoom.js';

const GAP = 4, CAPTION = 18; // pixels between the tiles, and below each image
const SPARE_ROWS = 2; // above and below the view
const LOADERS = 4; // thumbnails that are decoded at the same time
const RETRY = 1; // seconds after a failed request

export class Overview {
  #tiles = new Map(); // index of a frame -> its element
  #layout = null; // of the frames `first` to `last`: {first, last, columns, width, height}, with the size of a cell in pixels
  #style = null; // of the thumbnails: {crop, size, removed}
  #cropped = null; // the job and the removed objects of that crop
  #marks = {}; // name of a mark -> indices of its frames
  #selected = null; // index of the frame at the playhead
  #loaders = 0;
  #returns = false; // whether it opens again after the correction that it has begun

  constructor(editor) {
    this.editor = editor;
    const toggle = () => (this.isOpen ? this.close() : this.open());
    $('overview-toggle').onclick = toggle;
    bindKeys(() => !$('editor').hidden && !$('overview-toggle').hidden && !$('transport').inert, { g: toggle });
    addEventListener('keydown', event => this.#press(event), true); // before the keys of the player and of a correction
    $('overview-size').oninput = () => this.draw();
    $('overview-color').oninput = () => $('grid').style.setProperty('--behind', $('overview-color').value);
    $('grid').onscroll = () => this.#drawTiles();
    new ResizeObserver(() => this.draw()).observe($('grid'));
  }

  get isOpen() { return !$('overview').hidden; }

  open() {
    this.#returns = false;
    this.#selected = null;
    this.editor.player.play(false);
    this.#show(true);
    $('grid').focus();
  }

  close() {
    this.#returns = false;
    if ($('overview').contains(document.activeElement)) $('scrubber').focus();
    this.#show(false);
  }

  /** Begins with another clip. */
  reset() {
    this.#layout = this.#style = this.#cropped = null;
    this.#tiles.clear();
    $('grid').replaceChildren();
    this.close();
  }

  #show(isOpen) {
    if (isOpen === this.isOpen) return;
    $('overview').hidden = !isOpen;
    $('overview-toggle').ariaPressed = String(isOpen);
    this.editor.things.draw();
    this.draw();
  }

  /** Opens a frame for correction. While its job runs, the player only shows it. */
  #correct(index) {
    const { corrections, job, player } = this.editor;
    this.close();
    player.seek(index);
    if (job?.state !== 'done' || this.editor.isSending) return;
    corrections.begin(corrections.mode ?? 'correct');
    this.#returns = true;
  }

  #press(event) {
    if (!this.isOpen || isReserved(event) || event.altKey) return;
    const action = event.key === 'Escape' ? () => this.close() : event.target === $('grid') && this.#gridKeys[event.key];
    if (!action) return;
    event.preventDefault();
    event.stopPropagation();
    action();
  }

  get #gridKeys() {
    if (!this.#layout) return {};
    const { first, last, columns, height } = this.#layout, index = this.#selected;
    const page = columns * Math.max(1, Math.floor($('grid').clientHeight / height));
    const move = by => () => this.editor.player.seek(clamp(index + by, first, last));
    return {
      ArrowLeft: move(-1),
      ArrowRight: move(1),
      ArrowUp: move(-columns),
      ArrowDown: move(columns),
      PageUp: move(-page),
      PageDown: move(page),
      Home: move(-Infinity),
      End: move(Infinity),
      Enter: () => this.#correct(index),
    };
  }

  /** Shows the frames between the trim handles. The old tiles stay until a new job has frames. */
  draw() {
    const { corrections, follows, job, player, preview } = this.editor;
    if (this.#returns && !corrections.active) return this.open();
    if (!this.isOpen) return;
    if (player.playing) return this.close();
    $('overview-status').textContent = follows && job ? progressText(job) : 'Choose a frame to correct it.';
    if (!job || !preview.length) return;
    const before = this.#layout, selected = clamp(player.index, ...player.part);
    const unfinished = { has: index => countUncorrected(job, [index, index]) > 0 };
    $('legend-unfinished').hidden = !job.uncorrected.length;
    this.#arrange();
    this.#marks = { unsure: new Set(preview.unsure), empty: new Set(preview.empty), changed: new Set(preview.changed), unfinished };
    if (selected !== this.#selected || this.#layout.columns !== before?.columns) this.#scrollTo(selected);
    this.#selected = selected;
    this.#drawTiles();
  }

  /** Chooses the crop, and the size of the tiles. The crop changes only with a finished job, so the tiles stay in their places. */
  #arrange() {
    const { compositor: { removed }, job, player: { part: [first, last] }, preview } = this.editor;
    const cropped = job.state === 'done' ? `${job.id} ${[...removed]}` : this.#cropped;
    const crop = cropped === this.#cropped ? this.#style?.crop ?? [0, 0, 1, 1] : cropAround(preview, job, removed);
    const aspect = crop[2] * job.width * preview.pixel_aspect / (crop[3] * job.height), { clientWidth } = $('grid');
    const columns = Math.max(1, Math.round(clientWidth / (2 ** $('overview-size').valueAsNumber * Math.sqrt(aspect))));
    const width = Math.floor(clientWidth / columns), image = [width - GAP, Math.round((width - GAP) / aspect)];
    this.#cropped = cropped;
    this.#style = { crop, size: image.map(side => Math.max(1, Math.round(side * devicePixelRatio))), removed: [...removed] };
    this.#layout = { first, last, columns, width, height: image[1] + CAPTION + GAP };
    const lengths = { width: image[0], height: image[1], caption: CAPTION, rows: this.#placeOf(last)[1] + this.#layout.height };
    for (const [name, pixels] of Object.entries(lengths)) $('grid').style.setProperty(`--${name}`, `${pixels}px`);
  }

  /** Left and top of the cell of a frame, in pixels. */
  #placeOf(index) {
    const { first, columns, width, height } = this.#layout;
    return [(index - first) % columns * width, Math.floor((index - first) / columns) * height];
  }

  /** Scrolls by one row if that shows the frame. Otherwise, the frame comes into the middle, between its neighbors. */
  #scrollTo(index) {
    const grid = $('grid'), [, top] = this.#placeOf(index), { height } = this.#layout;
    const nearest = clamp(grid.scrollTop, top + height - grid.clientHeight, top);
    grid.scrollTop = Math.abs(nearest - grid.scrollTop) <= height ? nearest : top + (height - grid.clientHeight) / 2;
  }

  /** Whether the layout fits the open preview. A new job has no frames at first. */
  get #hasFrames() { return this.isOpen && Boolean(this.editor.job) && this.#layout?.last < this.editor.preview.length; }

  #drawTiles() {
    if (!this.#hasFrames) return;
    const grid = $('grid'), { first, last, columns, height } = this.#layout;
    const from = Math.max(first, first + columns * (Math.floor(grid.scrollTop / height) - SPARE_ROWS));
    const to = Math.min(last, first + columns * (Math.ceil((grid.scrollTop + grid.clientHeight) / height) + SPARE_ROWS) - 1);
    const indices = new Set(Array.from({ length: to - from + 1 }, (_, i) => from + i)).add(this.#selected); // it has the focus
    for (const [index, tile] of this.#tiles) {
      if (indices.has(index)) continue;
      tile.remove();
      this.#tiles.delete(index);
    }
    for (const index of indices) this.#drawTile(this.#tiles.get(index) ?? this.#addTile(index), index);
    grid.setAttribute('aria-activedescendant', this.#tiles.get(this.#selected).id);
    for (let i = this.#loaders; i < LOADERS; i++) this.#load();
  }

  #addTile(index) {
    const properties = { id: `tile-${index}`, role: 'option', ariaBusy: 'true', onclick: () => this.#correct(index) };
    const tile = element('div', properties, element('canvas', { width: 1, height: 1 }), element('span'));
    this.#tiles.set(index, tile);
    $('grid').append(tile);
    return tile;
  }

  #drawTile(tile, index) {
    const { player, preview } = this.editor, { first, last } = this.#layout, number = player.source.number(player.offset + index);
    const marks = Object.keys(this.#marks).filter(name => this.#marks[name].has(index)), label = [`Frame ${number}`, ...marks].join(', ');
    Object.assign(tile, { className: marks.join(' '), ariaLabel: label, title: label, ariaSelected: String(index === this.#selected) });
    Object.assign(tile, { ariaPosInSet: index - first + 1, ariaSetSize: last - first + 1 });
    tile.lastChild.textContent = number;
    tile.style.translate = this.#placeOf(index).map(pixels => `${pixels + GAP / 2}px`).join(' ');
    tile.wanted = JSON.stringify([preview.url, preview.frames[index][1], this.#style]);
  }

  /** Draws outdated tiles from the top, until none is left. It asks for no frame that has scrolled away meanwhile. */
  async #load() {
    this.#loaders++;
    while (this.#hasFrames) {
      const index = Math.min(...[...this.#tiles].filter(([, tile]) => tile.asked !== tile.wanted).map(([own]) => own));
      const tile = this.#tiles.get(index);
      if (!tile) break;
      const { wanted, firstChild: canvas } = tile;
      tile.asked = wanted;
      try {
        const pixels = await thumbnail(this.editor.preview, index, this.#style);
        if (tile.asked !== wanted) continue;
        Object.assign(canvas, { width: pixels.width, height: pixels.height }).getContext('2d').putImageData(pixels, 0, 0);
        tile.ariaBusy = 'false';
      } catch {
        await wait(RETRY);
        if (tile.asked === wanted) tile.asked = null;
      }
    }
    this.#loaders--;
  }
}
