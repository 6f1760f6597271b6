// History of the open clip. Each trim, click, removed object, edit and run is a step. Undo and Redo delete nothing.

import { deleteJob } from './api.js';
import { $, notice } from './page.js';
import { change, clip, stepOf } from './store.js';

export class History {
  /** `onStep()` shows the current step. `onClip()` shows all of the clip, after another tab has changed it. */
  constructor(actions, onStep, onClip) {
    Object.assign(this, { actions, onStep });
    this.key = null; // of the open clip
    const move = by => actions.add(key => this.#move(by, key));
    $('undo').onclick = () => move(-1);
    $('redo').onclick = () => move(1);
    addEventListener('keydown', event => {
      const key = event.key?.toLowerCase();
      if (!(event.ctrlKey || event.metaKey) || !['z', 'y'].includes(key) || !this.key) return;
      if (event.target.matches('input[type=text]')) return; // the browser undoes the typing
      event.preventDefault();
      move(key === 'y' || event.shiftKey ? 1 : -1);
    });
    addEventListener('storage', () => { if (clip(this.key)) onClip(); });
  }

  /** The open clip, as in store.js. */
  get clip() { return clip(this.key) ?? { steps: [stepOf(null)], at: 0 }; }

  get step() { return this.clip.steps[this.clip.at]; }

  /** Stores values with the clip that are no steps. */
  keep(values) { change(this.key, values); }

  /** Adds a step that differs from the current one by `changes`. It replaces the steps that were undone. */
  add(changes, key = this.key) {
    if (!clip(key)) return;
    const { steps, at } = clip(key);
    notice('action');
    this.#end([...steps.slice(0, at + 1), { ...steps[at], ...changes }], key);
  }

  /** Changes the current step. It replaces the steps that were undone. */
  amend(changes) {
    const { steps, at } = this.clip;
    if (clip(this.key)) this.#end([...steps.slice(0, at), { ...steps[at], ...changes }]);
  }

  /** Adds the step of a job that was submitted in the step with an `index`. The steps since then follow it, with the new job. */
  insertJob(id, index, key) {
    const { steps, at } = clip(key), first = Math.min(index, at);
    const withJob = step => ({ ...step, ...stepOf(id), removed: step.removed.filter(object => !steps[first].removed.includes(object)) });
    this.#end([...steps.slice(0, first + 1), ...steps.slice(first, at + 1).map(withJob)], key);
  }

  /** Gives all steps of the job with an ID another job, which is in `changes`. Undo does not return to the first one. */
  replaceJob(id, changes, key = this.key) {
    if (!clip(key)) return;
    const { steps, replaced = [] } = clip(key);
    change(key, { steps: steps.map(step => (step.id === id ? { ...step, ...changes } : step)), replaced: [...replaced, id] });
    if (key === this.key) this.onStep();
  }

  /**
   * Takes back the masks and marks of the steps that are `isWrong`: they get those of the step before them. Their edits and trims stay.
   * So do their removed objects, if `keepsIds(id)` says that the earlier job has the same objects.
   * Returns false, and changes nothing, if no step is before them.
   */
  withdraw(isWrong, keepsIds = () => false) {
    const { steps, at } = this.clip, first = steps.findIndex(isWrong);
    if (first < 1) return false;
    const { id, shorter, removed, clicks, replaces } = steps[first - 1];
    const allRemoved = step => [...new Set([...removed, ...(keepsIds(id) ? step.removed : [])])];
    const changed = steps.map(step => (isWrong(step) ? { ...step, id, shorter, clicks, replaces, removed: allRemoved(step) } : step));
    const work = i => JSON.stringify([changed[i].part, changed[i].edits, changed[i].removed]);
    const hasEffect = (_, i) => !isWrong(steps[i]) || (i > first && work(i) !== work(i - 1));
    this.#store(changed.filter(hasEffect), changed.slice(0, at + 1).filter(hasEffect).length - 1);
    return true;
  }

  draw() {
    const { steps, at } = this.clip;
    $('undo').disabled = !at && !this.actions.count;
    $('redo').disabled = at === steps.length - 1;
  }

  #move(by, key) {
    const { steps, at } = clip(key);
    if (!steps[at + by]) return;
    change(key, { at: at + by });
    notice('action');
    if (key === this.key) this.onStep();
  }

  #end(steps, key = this.key) { this.#store(steps, steps.length - 1, key); }

  /** Stores the steps and shows one of them. Jobs without a step are deleted. */
  #store(steps, at, key = this.key) {
    const unused = clip(key).steps.map(({ id }) => id).filter(id => !steps.some(step => step.id === id));
    change(key, { steps, at });
    if (key === this.key) this.onStep();
    for (const id of new Set(unused)) deleteJob(id).catch(() => {});
  }
}
