// Playback: decides which frame is shown, and when. Its buttons, keys, sliders and sound.

import { $, clock, element, mayAutoplay } from './page.js';

const PREFETCH = 12; // frames
const TOLERANCE = 0.12; // seconds between the sound and the image

export class Player {
  /** `onFrame(frame)` draws a frame. `onPart(part)` is called when the person trims the clip. */
  constructor(onFrame, onPart) {
    this.onFrame = onFrame;
    this.onPart = onPart;
    this.preview = null;
    this.playing = false;
    this.audio = new Audio();
    const actions = {
      ' ': () => this.play(!this.playing),
      ArrowLeft: () => this.seek(this.index - 1),
      ArrowRight: () => this.seek(this.index + 1),
      u: () => this.#seekUnsure(),
      U: () => this.#seekUnsure(),
    };
    $('next-unsure').onclick = actions.u;
    $('play').onclick = actions[' '];
    $('previous').onclick = actions.ArrowLeft;
    $('next').onclick = actions.ArrowRight;
    $('sound').onclick = () => this.#turnSound($('sound').ariaPressed === 'false');
    $('scrubber').oninput = () => this.seek(Number($('scrubber').value));
    for (const id of ['part-start', 'part-end']) $(id).oninput = () => this.#trim($(id));
    addEventListener('keydown', event => {
      // Space presses the focused button. Arrows do nothing there, and move the focused slider.
      const other = event.key === ' ' ? 'input, select, button, summary, a, dialog' : /^u$/i.test(event.key) ? 'input:not([type=range]), select, dialog' : 'input, select, dialog';
      if (event.ctrlKey || event.metaKey) return;
      if ($('editor').hidden || $('transport').inert || !actions[event.key] || event.target.closest(other)) return;
      event.preventDefault();
      actions[event.key]();
    });
  }

  /** Shows a preview from its start and plays it, or shows the frame `index` in the same part of the clip. */
  open(preview, index) {
    this.preview = preview;
    this.index = index ?? 0;
    this.shown = -1;
    this.clock = 0;
    this.play(index === undefined && mayAutoplay());
  }

  /** Chooses the first and the last frame, also before the length is known. Null is the end of the clip. */
  setPart(part = [0, null]) {
    this.chosen = part;
    [$('part-start').value, $('part-end').value] = [part[0], part[1] ?? $('part-end').max];
  }

  /** First and last frame that are played and downloaded. */
  get part() { return [Number($('part-start').value), Number($('part-end').value)]; }

  /** Shows how much of the clip is ready. `total` is its number of frames, or null. */
  update(total, complete) {
    const { preview, audio } = this, ready = preview.draft ? 0 : preview.length;
    this.complete = complete;
    // The slider has the length of the whole clip from the start, so it does not move under the pointer.
    const last = Math.max(total, ready, 1) - 1;
    for (const id of ['scrubber', 'part-start', 'part-end']) $(id).max = last;
    this.setPart(this.chosen);
    $('scrubber').style.setProperty('--ready', `${100 * ready / (last + 1)}%`);
    const runs = last ? preview.unsureRuns : [], place = index => `${100 * index / last}%`;
    $('unsure').replaceChildren(...runs.map(([from, to]) => element('span', { style: `left: ${place(from)}; width: ${place(to - from)}` })));
    $('next-unsure').hidden = !runs.length;
    $('sound').hidden = !preview.sound;
    if (preview.sound && !audio.src.endsWith(preview.sound)) audio.src = preview.sound;
    this.#draw();
  }

  play(playing) {
    if (this.playing !== playing) this.redraw();
    this.playing = playing;
    this.#draw();
  }

  /** Shows a frame; numbers outside the clip mean its first or last frame. */
  seek(index) {
    if (this.preview?.length) this.index = Math.max(0, Math.min(this.preview.length - 1, index));
    this.play(false);
  }

  /** Shows the middle of the next run of unsure frames; after the last one, that of the first. */
  #seekUnsure() {
    const middles = this.preview.unsureRuns.map(([from, to]) => this.preview.unsure.find(index => 2 * index >= from + to));
    if (middles.length) this.seek(middles.find(index => index > this.index) ?? middles[0]);
  }

  redraw() {
    this.shown = -1;
    this.#requestTick();
  }

  #requestTick() { this.request ||= requestAnimationFrame(now => this.#tick(now)); }

  /** Runs only while the clip plays or a frame is loaded, so a paused page needs no power. */
  #tick(now) {
    this.request = 0;
    const elapsed = Math.min(0.1, (now - (this.last ?? now)) / 1000);
    this.last = this.playing ? now : undefined;
    const { preview } = this;
    if (!(preview?.length > this.index)) return this.#follow(0, false);
    const time = this.playing ? this.#next(elapsed) : preview.time(this.index);
    const index = this.playing ? preview.indexAt(time) : this.index;
    const frame = preview.ready(index);
    this.#follow(time - preview.time(0), this.playing && Boolean(frame));
    if (this.playing || !frame) this.#requestTick();
    if (!frame) return; // the clock stands still until the frame is loaded
    this.clock = time;
    this.index = index;
    if (this.playing) this.#prefetch();
    if (this.shown !== index) {
      this.shown = index;
      const text = clock(preview.time(index) - preview.time(0));
      $('scrubber').value = index;
      $('scrubber').ariaValueText = `Frame ${index + 1}, ${text}`;
      $('clock').textContent = text;
      this.onFrame(frame);
    }
  }

  #next(elapsed) {
    const { preview, part: [first, last] } = this, end = Math.min(last, preview.length - 1);
    const time = Math.max(preview.time(first), this.clock + elapsed);
    if (time <= preview.time(end) + 1 / preview.fps) return time;
    return preview.time(this.complete || end === last ? first : end); // start again, or wait for the next frame
  }

  #prefetch() {
    const { length } = this.preview, [first, last] = this.part, end = Math.min(last + 1, length);
    for (let i = 1; i <= PREFETCH; i++) {
      const index = this.index + i;
      if (index < end) this.preview.ready(index);
      else if (this.complete && first < end) this.preview.ready(first + (index - end) % (end - first));
    }
  }

  /** Moves one end of the part. The other end stays, and stops it. */
  #trim(moved) {
    const [start, end] = this.part;
    if (start > end) moved.value = moved.id === 'part-start' ? end : start;
    this.seek(Number(moved.value));
    const [first, last] = this.part;
    this.setPart([first, last < Number(moved.max) ? last : null]);
    this.onPart(this.chosen);
  }

  #draw() {
    const { playing, part: [first, last] } = this, length = Number($('scrubber').max) + 1;
    document.body.classList.toggle('playing', playing);
    $('play').ariaLabel = playing ? 'Pause' : 'Play';
    $('part').style.setProperty('--from', `${100 * first / length}%`);
    $('part').style.setProperty('--to', `${100 * (last + 1) / length}%`);
    this.#requestTick();
  }

  /** Plays the sound at `time` if the image moves, or pauses it. */
  #follow(time, moving) {
    const { audio } = this, plays = moving && !$('sound').hidden && $('sound').ariaPressed === 'true' && time < (audio.duration || 0);
    if (plays && Math.abs(audio.currentTime - time) > TOLERANCE) audio.currentTime = time;
    if (plays && audio.paused) this.#playSound();
    if (!plays && !audio.paused) audio.pause();
  }

  #turnSound(on) {
    $('sound').ariaPressed = String(on);
    if (on) this.#playSound(); // Safari allows later calls only if the first one is part of a click
    this.#requestTick();
  }

  #playSound() {
    this.audio.play().catch(error => { if (error.name === 'NotAllowedError') this.#turnSound(false); }); // else it was paused
  }
}
