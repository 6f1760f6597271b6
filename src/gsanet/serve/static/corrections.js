// Corrections: a click changes the mask of the frame that is shown, which the server returns at once. "Apply" makes the
// clicks of all frames hold for the whole clip, in a new job. The server keeps earlier clicks with each job.

import { deleteJob, getMask, submitAgain, submitCorrection } from './api.js';
import { UNEDITED } from './compositor.js';
import { $, clearNotices, clock, element, notice, placeOf } from './page.js';
import { decodeMask } from './preview.js';
import { stepOf } from './store.js';

const LOOK = { background: 'original', split: 0, ...UNEDITED };

const HINTS = {
  correct: 'Click what is missing, or what should go.',
  replace: 'Click the person or thing that you want.',
  more: 'Click again, here or in other frames.',
  nothing: 'Nothing was found there. Click its middle.',
};

export class Corrections {
  constructor(editor) {
    this.editor = editor;
    this.mode = null; // 'correct' or 'replace' while the person points
    this.answers = new Map(); // time of a frame -> {request, mask}
    $('correct').onclick = () => this.#begin('correct');
    $('replace').onclick = () => this.#begin('replace');
    $('clicks').onclick = event => this.#click(...placeOf(event));
    $('discard').onclick = () => this.#discard();
    addEventListener('keydown', event => { if (event.key === 'Escape') this.#discard(); });
    $('apply').onclick = () => {
      const [first, ...more] = [...new Set(this.#clicks.map(({ time }) => time))].map(time => this.#options(time));
      this.#submit(id => submitCorrection(id, { ...first, more }));
    };
    $('separate').onclick = () => this.#submit(id => submitCorrection(id, this.#keptObjects()));
    $('again').onclick = () => {
      const { job: { corrections }, objects: { kept } } = editor, quality = 'best';
      if (kept || corrections.length) this.#submit(id => submitCorrection(id, { ...this.#keptObjects(), quality }));
      else this.#runAgain({ quality });
    };
    $('again-commercial').onclick = () => this.#runAgain({ commercial: true });
    $('backdrop').onchange = $('backdrop-color').onchange = () => {
      this.#runAgain({ backdrop: $('backdrop').value === 'named' ? $('backdrop-color').value : $('backdrop').value });
    };
  }

  /** Segments the clip again with some changed options, and without its corrections. */
  #runAgain(changes) {
    const { job: { model, options: { quality, backdrop } }, trim } = this.editor;
    this.#submit(id => submitAgain(id, { quality, ...trim.options, backdrop, commercial: model === 'free', ...changes }));
  }

  /** Adds a whole thing to the clip, or removes it. Its point is in the frame at its time. */
  setThing({ point, time = this.#time }, adds) {
    const options = { time, [adds ? 'hint' : 'exclude']: [point], whole: true, objects: this.editor.objects.kept };
    this.#submit(id => submitCorrection(id, options));
  }

  get active() { return this.mode !== null; }

  /** Clicks that are not applied yet. */
  get #clicks() { return this.editor.history.step.clicks; }

  get #time() { return this.editor.preview.time(this.editor.player.index); }

  /** The mask of the frame that is shown after its clicks, if it has any. */
  get mask() { return this.#clicks.some(({ time }) => time === this.#time) ? this.answers.get(this.#time)?.mask : undefined; }

  /** Begins with another job. */
  open() {
    this.mode = null;
    this.answers = new Map();
  }

  /** Shows the clicks of the current step, in the frame where they differ from the step before. */
  showStep() {
    const { history: { step: { clicks, replaces } }, preview, player } = this.editor, before = this.shownClicks ?? [];
    const changed = (clicks.length < before.length ? before : clicks).at(-1);
    if (clicks.length) this.mode = replaces ? 'replace' : 'correct';
    if (this.active && changed && clicks.length !== before.length && preview.length) player.seek(preview.indexAt(changed.time));
    this.shownClicks = clicks;
    this.failed = false;
    player.redraw();
  }

  /** Shows the original, with its objects tinted. */
  #begin(mode) {
    this.mode = mode;
    this.failed = false;
    this.editor.player.play(false);
    this.editor.player.redraw();
    this.editor.draw();
  }

  /** Returns to the result. Undo brings the clicks back. */
  #discard() {
    if (!this.active) return;
    this.mode = null;
    if (this.#clicks.length) this.editor.history.add({ clicks: [] }); else this.editor.showStep();
  }

  #click(x, y) {
    const { compositor, objects, history, player } = this.editor, id = compositor.objectAt(x, y), time = this.#time;
    const replaces = this.mode === 'replace', chooses = replaces && !this.#clicks.some(click => click.time === time);
    player.play(false);
    if (chooses && !this.#clicks.length && id && objects.ids.length > 1) { // it has a mask in all frames already
      this.mode = null;
      return history.add({ removed: objects.ids.filter(other => other !== id) });
    }
    const isShown = id && (replaces || !compositor.removed.has(id));
    history.add({ clicks: [...this.#clicks, { time, x, y, adds: !isShown || chooses }], replaces });
  }

  /** The clicks of a frame as the server takes them, in pixels. */
  #options(time) {
    const { job: { width, height }, objects } = this.editor, clicks = this.#clicks.filter(click => click.time === time);
    const points = adds => clicks.filter(click => click.adds === adds).map(({ x, y }) => [x * width, y * height]);
    const replace = this.mode === 'replace';
    return { time, hint: points(true), exclude: points(false), object: 0, replace: replace && clicks.length > 0, objects: replace ? undefined : objects.kept };
  }

  /** The correction that follows only the objects that are not removed; none if all are kept. */
  #keptObjects() {
    const { kept, frameOfKept } = this.editor.objects;
    return kept && { time: frameOfKept[0], objects: kept };
  }

  /** The request for the frame that is shown, unless it is answered. One without clicks makes the first click faster. */
  #request() {
    if (!this.active || !this.editor.job || this.editor.player.playing) return null;
    const request = JSON.stringify(this.#options(this.#time));
    return request === this.answers.get(this.#time)?.request ? null : request;
  }

  /** Asks for masks, one at a time. A slow answer is followed by one request for all later clicks. */
  async #ask() {
    const request = this.#request(), { answers, editor, editor: { id } } = this;
    if (!request || this.asking) return;
    const options = JSON.parse(request), { time } = options;
    this.asking = true;
    try {
      const file = await getMask(id, options);
      answers.set(time, { request, mask: options.hint.length || options.exclude.length ? await decodeMask(file) : undefined });
    } catch (error) {
      answers.set(time, { ...answers.get(time), request }); // the last mask stays
      if (error.status !== 422) notice('files', error.message);
      else if (editor.id === id && options.hint.length && request === JSON.stringify(this.#options(time))) {
        editor.history.drop((step, i) => i === editor.history.clip.at);
        this.failed = true;
      }
    }
    this.asking = false;
    editor.player.redraw();
    editor.draw();
  }

  /** Opens the job that `send(id)` submits, as a new step. */
  async #submit(send) {
    const { editor, editor: { history } } = this, current = () => JSON.stringify({ ...history.step, edits: null }), step = current();
    clearNotices();
    this.sending = true;
    editor.draw();
    try {
      const job = await send(editor.id);
      if (step === current()) history.add(stepOf(job.id));
      else await deleteJob(job.id); // the person has changed something since
    } catch (error) {
      notice('files', error.message);
    }
    this.sending = false;
    if (editor.id) editor.draw();
  }

  /** Draws the tools and the marks on the time line. */
  draw() {
    const { job, preview, player } = this.editor, clicks = this.#clicks;
    $('pointing-hint').textContent = HINTS[this.failed ? 'nothing' : clicks.length ? 'more' : this.mode ?? 'correct'];
    const applied = (job?.corrections ?? []).filter(({ hint, exclude }) => hint.length || exclude.length);
    const frames = [...new Set([...applied, ...clicks].map(({ time }) => preview.indexAt(time)))].sort((a, b) => a - b);
    const shown = job?.state === 'done' ? frames : [], places = `${shown} ${shown.map(index => player.percent(index))}`;
    if (this.marks !== places) { // new buttons would lose the keyboard focus
      this.marks = places;
      $('marks').replaceChildren(...shown.map(index => {
        const label = `Clicks at ${clock(player.source.seconds(player.offset + index))}`;
        return element('button', { ariaLabel: label, title: label, style: `left: ${player.percent(index)}%`, onclick: () => player.seek(index) });
      }));
    }
    this.drawFrame();
    this.editor.compositor.draw();
  }

  /** Draws the clicks of the frame that is shown, and sets its look. */
  drawFrame() {
    const { compositor, job, preview, player } = this.editor, { active } = this, replaces = this.mode === 'replace';
    const clicks = this.#clicks.filter(({ time }) => time === this.#time), asked = clicks.length > 0 && Boolean(this.#request());
    const tint = !replaces || Boolean(this.mask);
    compositor.override = active ? { ...LOOK, tint, outline: tint ? '#ffffff' : undefined, dim: tint, ...(replaces ? { removed: new Set() } : {}) } : {};
    const applied = (this.mode === 'correct' && job ? job.corrections : []).filter(({ time }) => preview.indexAt(time) === player.index)
      .flatMap(({ hint, exclude }) => [...hint, ...exclude].map(([x, y], i) => ({ x: x / job.width, y: y / job.height, adds: i < hint.length })));
    $('clicks').classList.toggle('active', active);
    $('clicks').replaceChildren(...applied.map(click => dot(click, 'applied')), ...clicks.map(click => dot(click, asked ? 'asked' : '')));
    $('apply').disabled = !this.#clicks.length || asked || !job || this.sending;
    this.#ask();
  }
}

const dot = ({ x, y, adds }, state) => element('span', {
  textContent: adds ? '+' : '−', className: `${adds ? 'adds' : 'removes'} ${state}`, style: `left: ${100 * x}%; top: ${100 * y}%`,
});
