// The two handles choose the part of a clip that is cut out, played and downloaded. Stop and Continue end and resume that work.

import { getLimits, stopJob, submitPart } from './api.js';
import { bindKeys } from './keys.js';
import { $, addsFrames, clock, countUncorrected, duration, isOver, notice } from './page.js';
import { changeSettings, currentStep, settings } from './store.js';

const SETTLE = 1000; // milliseconds for which the handles must rest before the job changes
const LONG = 60; // seconds of work from which the page offers Fast
const FIRST_GUESS = { fast: 8, balanced: 5, best: 3 }; // frames per second, until this machine has cut out a clip
const MEASURED = 100; // frames of a job from which its speed counts

const count = ([first, last]) => Math.max(0, last - first + 1);
const overlap = (a, b) => [Math.max(a[0], b[0]), Math.min(a[1], b[1])];

export class Trim {
  constructor(editor) {
    this.editor = editor;
    this.maxSeconds = Infinity;
    this.timers = new Map(); // key of a clip -> its timer for the next job
    getLimits().then(limits => { this.maxSeconds = limits.max_seconds; }, () => {});
    for (const [side, input] of [$('part-start'), $('part-end')].entries()) {
      input.oninput = () => this.#move(side, Number(input.value));
      input.onchange = input.onpointerup = () => this.#commit();
    }
    const setHere = side => {
      this.#move(side, editor.player.position);
      this.#commit();
    };
    bindKeys(() => editor.job && !editor.corrections.active && !$('timeline').hidden, { i: () => setHere(0), o: () => setHere(1) });
    $('part-only').oninput = () => editor.draw();
    $('stop-correction').onclick = () => this.stop();
    $('continue').onclick = () => (countUncorrected(editor.job) ? editor.corrections.resume() : this.#submit(editor.history.key, this.options));
    $('faster').onclick = () => this.#submit(editor.history.key, { ...this.options, quality: 'fast' });
  }

  /** First and last position of the part. */
  get part() {
    const { step } = this.editor.history, [first, last] = step.partOfJob ?? [0, null], [start, end] = this.#ofJob;
    return this.dragged ?? step.part ?? [start + first, last === null ? end : start + last];
  }

  /** The part as options of a job. */
  get options() { return this.editor.source.optionsOf(this.part); }

  /** Number of frames of the part that the job has, or will have at its end. */
  get covered() { return ['stopped', 'failed'].includes(this.editor.job.state) ? 0 : count(overlap(this.part, this.#ofJob)); }

  get #ofJob() { return this.editor.source.partOf(this.editor.job.part); }

  /** Whether the handles have moved, and the job is about to follow them. */
  get isSettling() { return this.timers.has(this.editor.history.key); }

  /** Ends the changes of a clip that have not become a job yet. */
  cancelChanges(key = this.editor.history.key) {
    this.#cancelTimer(key);
    this.editor.actions.cancel(key);
    if (key && key === this.editor.history.key) this.editor.draw();
  }

  /** Ends the open job. Its finished frames stay, and so do the handles. */
  async stop() {
    const { editor, editor: { id } } = this;
    this.cancelChanges();
    if (editor.job) this.#pin();
    const job = await stopJob(id).catch(error => notice('action', error.message));
    if (!job || editor.id !== id) return;
    editor.reload(); // with its sound
    if (!editor.source) return;
    const [first, last] = editor.source.partOf(job.part);
    editor.player.goTo(Math.max(first, Math.min(last, editor.player.position)));
  }

  /** Remembers the speed of a finished job for later estimates. */
  measure({ options: { quality }, progress: { frames, frames_per_second: speed } }) {
    if (speed && frames >= MEASURED) changeSettings({ speeds: { ...settings().speeds, [quality]: speed } });
  }

  /** Draws the handles, the expected time and the buttons. */
  draw() {
    const { job, source, player, follows, isSending, corrections } = this.editor;
    if (!job) return;
    const { part, part: [first, last] } = this, missing = count(part) - this.covered;
    for (const [side, input] of [$('part-start'), $('part-end')].entries()) {
      input.max = source.length - 1;
      input.value = part[side];
      input.ariaValueText = clock(source.seconds(part[side]));
    }
    $('part').style.setProperty('--from', `${100 * first / source.length}%`);
    $('part').style.setProperty('--to', `${100 * (last + 1) / source.length}%`);
    $('part-only').parentElement.hidden = count(part) === source.length;
    player.chosen = part;
    const left = addsFrames(job) ? this.#unfinished : missing, seconds = left / this.#speed;
    const uncorrected = follows ? 0 : countUncorrected(job);
    const work = uncorrected ? `. Correction stopped, ${uncorrected} to go` : left ? `. ${left} to go, about ${duration(seconds)}` : '';
    $('part-text').textContent = `${clock(source.seconds(first))} to ${clock(source.seconds(last + 1))}, ${count(part)} frames${work}`;
    $('part').inert = corrections.active;
    const isBusy = corrections.active || isSending || this.dragged;
    $('continue').hidden = !(missing || uncorrected) || follows || isBusy;
    $('faster').hidden = seconds < LONG || job.options.quality === 'fast' || (follows && !addsFrames(job)) || isBusy;
    this.editor.downloads.drawContents();
  }

  /** Frames of the part that the running job lacks. Frames before its first finished one reach the preview all at once. */
  get #unfinished() {
    const { job, player, preview } = this.editor;
    if (preview.length) return count(this.part) - count(overlap(this.part, player.ready));
    return Math.max(0, count(this.part) - job.progress.frames);
  }

  /** Frames per second. */
  get #speed() {
    const { job } = this.editor, { options: { quality }, progress } = job;
    return (addsFrames(job) && progress.frames_per_second) || settings().speeds?.[quality] || FIRST_GUESS[quality ?? 'balanced'];
  }

  /** Moves the start (side 0) or the end (1). It pushes the other handle, and pulls it at the limit of the server. */
  #move(side, position) {
    const { history, player, source, job } = this.editor;
    if (!job) return;
    if (!this.dragged) { // after Stop, only Continue starts the work again
      this.startsJob = this.#cancelTimer(history.key) || this.editor.isSending || addsFrames(job) || this.covered === count(this.part);
    }
    let [first, last] = side ? [Math.min(this.part[0], position), position] : [position, Math.max(this.part[1], position)];
    while (first < last && source.seconds(last + 1) - source.seconds(first) > this.maxSeconds) {
      if (side) first++; else last--;
    }
    this.dragged = [first, last];
    player.goTo(position);
    this.draw();
  }

  /** Makes the moved handles a step. The job follows when they rest. */
  #commit() {
    const { history, history: { key }, job } = this.editor, part = this.dragged;
    this.dragged = undefined;
    if (!part || !job) return;
    this.#pin();
    history.add({ part });
    const { options } = this;
    if (this.startsJob && !this.#fits(job, part)) {
      this.timers.set(key, setTimeout(() => {
        this.timers.delete(key);
        if (`${currentStep(key)?.part}` === `${part}`) this.#submit(key, options); // unless it was undone
        else if (key === history.key) this.editor.draw();
      }, SETTLE));
    }
    this.editor.draw();
  }

  /** Whether a part needs no other job. A request that is under way may change the frames of the open one. */
  #fits(job, part) {
    if (this.editor.actions.count) return false;
    return addsFrames(job) ? `${part}` === `${this.#ofJob}` : this.covered === count(part);
  }

  /** Stores the part in the steps that take it from their job, whose frames are about to change. */
  #pin() {
    const { editor: { history, id }, part } = this;
    history.keep({ steps: history.clip.steps.map(step => (step.id === id ? { part, ...step } : step)) });
  }

  /** Returns whether the clip had one. */
  #cancelTimer(key) {
    clearTimeout(this.timers.get(key));
    return this.timers.delete(key);
  }

  /** Replaces the job of a clip by one with these options. A running correction ends first. */
  #submit(key, options) {
    const isReady = job => Boolean(job) && (isOver(job) || !job.applies_corrections);
    this.editor.actions.submit((id, removed) => submitPart(id, { ...options, removed }), { key, isReady });
  }
}
