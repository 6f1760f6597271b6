// Playback: decides which frame is shown, and when. Its buttons, keys, sliders and sound.

import { serverUrl } from './api.js';
import { $, clock, element, mayAutoplay } from './page.js';
import { Source, hideSourceFrame, showSourceFrame } from './source.js';

const PREFETCH = 12; // frames
const TOLERANCE = 0.12; // seconds between the sound and the image

/** The elements that need a key themselves while they have the focus. Space presses a button, and arrows move a slider. */
const KEY_USERS = {
  ' ': 'input:not([type=range]), select, button, summary, a',
  arrowleft: 'input, select',
  arrowright: 'input, select',
  u: 'input:not([type=range]), select',
};

export class Player {
  /** `onFrame(frame)` draws a frame of the preview. `onSeek()` is called at once when the person seeks, plays or pauses. */
  constructor(onFrame, onSeek) {
    Object.assign(this, { onFrame, onSeek });
    this.source = new Source();
    this.position = 0; // of the frame that is shown, in the source
    this.offset = 0; // position of the first frame of the preview
    this.chosen = [0, 0]; // first and last position that are played
    this.preview = null;
    this.playing = false;
    this.staysInPreview = false; // whether it shows only frames that are cut out
    this.audio = new Audio();
    const actions = {
      ' ': () => this.play(!this.playing),
      arrowleft: () => this.goTo(this.position - 1),
      arrowright: () => this.goTo(this.position + 1),
      u: () => this.#seekUnsure(),
    };
    $('next-unsure').onclick = actions.u;
    $('play').onclick = actions[' '];
    $('previous').onclick = actions.arrowleft;
    $('next').onclick = actions.arrowright;
    $('sound').onclick = () => this.#turnSound($('sound').ariaPressed === 'false');
    $('scrubber').oninput = () => this.goTo(Number($('scrubber').value));
    addEventListener('keydown', event => {
      const key = event.key?.toLowerCase();
      if (event.ctrlKey || event.metaKey) return;
      if ($('editor').hidden || $('transport').inert || !actions[key] || event.target.closest(KEY_USERS[key])) return;
      event.preventDefault();
      actions[key]();
    });
  }

  /** Plays the preview of another clip from its start. With `keepsPosition`, it is the same clip, and the image stays. */
  open(preview, keepsPosition) {
    Object.assign(this, { preview, shown: -1, waits: true });
    if (!keepsPosition) {
      Object.assign(this, { source: new Source(), position: undefined, drawn: undefined, clock: 0 });
      hideSourceFrame();
      $('part-only').checked = false;
    }
    this.play(!keepsPosition && mayAutoplay());
  }

  /** Index in the preview of the frame that is shown, or of the nearest one. */
  get index() { return this.#indexOf(this.position ?? 0); }

  /** First and last index of the frames that are played and downloaded. */
  get part() { return this.chosen.map(position => this.#indexOf(position)); }

  /** First and last position that are cut out. */
  get ready() { return [this.offset, this.offset + (this.preview.draft ? 0 : this.preview.length) - 1]; }

  /** Place of a frame of the preview on the time line, in percent. */
  percent(index) {
    const [first, last] = this.#range;
    return 100 * (this.offset + index - first) / Math.max(1, last - first);
  }

  /** First and last position of the time line. */
  get #range() { return $('part-only').checked ? this.chosen : [0, this.source.length - 1]; }

  /** Takes the new status of the job of the preview. */
  update(source, job, complete) {
    const { preview, audio } = this, [offset] = source.partOf(job.part);
    Object.assign(this, { source, offset, complete, waits: false, corrects: !complete && job.applies_corrections });
    this.position ??= this.chosen[0];
    $('sound').hidden = !preview.sound;
    if (preview.sound && !audio.src.endsWith(serverUrl(preview.sound))) audio.src = serverUrl(preview.sound);
    this.#draw();
  }

  /** Draws the finished and the doubtful frames, and the runs of frames that a correction has not finished. */
  drawTimeline(uncorrected) {
    const { preview } = this, scrubber = $('scrubber');
    [scrubber.min, scrubber.max] = this.#range;
    scrubber.value = this.position;
    const start = uncorrected[0]?.[0] === 0 ? uncorrected[0][1] + 0.5 : 0;
    const end = uncorrected.at(-1)?.[1] === preview.length - 1 ? uncorrected.at(-1)[0] - 0.5 : preview.length;
    scrubber.style.setProperty('--from', `${this.percent(start)}%`);
    scrubber.style.setProperty('--to', `${this.percent(preview.draft ? 0 : end)}%`);
    const runs = this.source.length > 1 ? preview.doubtfulRuns.map(run => run.map(index => this.percent(index))) : [];
    $('unsure').replaceChildren(...runs.map(([from, to]) => element('span', { style: `left: ${from}%; width: ${to - from}%` })));
    $('uncorrected').replaceChildren(...uncorrected.map(([first, last]) => {
      const [from, to] = [first - 0.5, last + 0.5].map(index => Math.max(0, Math.min(100, this.percent(index))));
      return element('span', { style: `left: ${from}%; width: ${to - from}%` });
    }));
    $('next-unsure').hidden = !runs.length;
  }

  play(playing) {
    if (this.playing !== playing) this.redraw();
    if (playing && this.#has(this.position)) this.clock = this.preview.time(this.index); // its frame may still be loading
    this.playing = playing;
    this.#draw();
    this.onSeek();
  }

  /** Shows a frame of the preview. */
  seek(index) { this.goTo(this.offset + index); }

  /** Shows a frame of the source; positions outside it mean its first or last frame. */
  goTo(position) {
    const [first, last] = this.staysInPreview && this.preview.length ? this.ready : [0, this.source.length - 1];
    if (this.source.length) this.position = Math.max(first, Math.min(last, position));
    if (this.source.length && this.position !== position) $('scrubber').value = this.position;
    this.play(false);
  }

  #indexOf(position) { return Math.max(0, Math.min((this.preview?.length ?? 0) - 1, position - this.offset)); }

  /** Whether the preview has a frame from the first to the last position. */
  #has(first, last = first) { return Math.max(first, this.offset) <= Math.min(last, this.offset + this.preview.length - 1); }

  /** Shows the middle of the next run of doubtful frames; after the last one, that of the first. */
  #seekUnsure() {
    const { doubtful, doubtfulRuns } = this.preview, middles = doubtfulRuns.map(([from, to]) => doubtful.find(index => 2 * index >= from + to));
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
    if (!preview || this.waits) return this.#follow(0, false);
    if (!(this.playing ? this.#has(...this.chosen) : this.#has(this.position))) return this.#showSource();
    const time = this.playing ? this.#next(elapsed) : preview.time(this.index);
    const index = this.playing ? preview.indexAt(time) : this.index;
    const frame = preview.ready(index);
    this.#follow(time - preview.time(0), this.playing && Boolean(frame));
    if (this.playing || !frame) this.#requestTick();
    if (!frame) return; // the clock stands still until the frame is loaded
    this.clock = time;
    this.position = this.offset + index;
    if (this.playing) this.#prefetch();
    if (this.shown !== index) {
      this.shown = index;
      this.drawn = this.position;
      hideSourceFrame();
      this.#showPosition('Frame');
      this.onFrame(frame);
    }
  }

  /** Shows a frame that the preview lacks. The cut-out stays while a correction of it starts. */
  #showSource() {
    this.#follow(0, false);
    if (this.corrects && this.drawn === this.position) return;
    Object.assign(this, { shown: -1, drawn: undefined });
    showSourceFrame(this.preview.id, this.source.times[this.position]);
    this.#showPosition('Original frame');
  }

  #showPosition(name) {
    const text = clock(this.source.seconds(this.position)), number = this.source.number(this.position);
    $('scrubber').value = this.position;
    $('scrubber').ariaValueText = `${name} ${number}, ${text}`;
    $('frame-number').textContent = `Frame ${number}`;
    $('clock').textContent = text;
  }

  #next(elapsed) {
    const { preview, part: [first, last] } = this;
    const time = Math.max(preview.time(first), this.clock + elapsed);
    if (time <= preview.time(last) + 1 / preview.fps) return time;
    return preview.time(this.complete || this.#has(this.chosen[1]) ? first : last); // start again, or wait for the next frame
  }

  #prefetch() {
    const [first, last] = this.part, end = last + 1;
    for (let i = 1; i <= PREFETCH; i++) {
      const index = this.index + i;
      if (index < end) this.preview.ready(index);
      else if (this.complete && first < end) this.preview.ready(first + (index - end) % (end - first));
    }
  }

  #draw() {
    document.body.classList.toggle('playing', this.playing);
    $('play').ariaLabel = this.playing ? 'Pause' : 'Play';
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
