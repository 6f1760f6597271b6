// Actions that must not overtake a request: new jobs, marks, Undo and Redo. Those of a clip run in the order of their clicks.

import { deleteJob, whenAnswered } from './api.js';
import { notice, pageText } from './page.js';
import { clip, currentStep } from './store.js';

/** Whether the objects of two jobs have the same IDs. A new run has other ones. */
export const haveSameIds = (job, other) => JSON.stringify(job?.options) === JSON.stringify(other.options);

export const isDone = job => job?.state === 'done';

export class Actions {
  #queues = new Map(); // key of a clip -> its actions. Only the first one may run, and it then has a `request`.

  constructor(editor) {
    this.editor = editor;
    addEventListener('beforeunload', event => { if (this.#queues.size) event.preventDefault(); });
  }

  /** Number of the unfinished actions of the open clip. */
  get count() { return this.#queues.get(this.editor.history.key)?.length ?? 0; }

  /** Whether any clip has an unfinished action. */
  get areUnfinished() { return this.#queues.size > 0; }

  /**
   * Calls `run(key, signal)` after the earlier actions of a clip, as soon as `isReady(job)` holds for the job of its current step.
   * An action with the `name` of the one before it is the second half of a double click.
   */
  add(run, { key = this.editor.history.key, isReady = () => true, name } = {}) {
    const queue = this.#queues.get(key) ?? [];
    if (name && name === queue.at(-1)?.name) return;
    this.#queues.set(key, [...queue, { run, isReady, name }]);
    this.#runNext(key);
    this.#draw(key);
  }

  /** Adds an action that needs the finished job of the open clip in the editor. */
  addInEditor(run) {
    const { editor, editor: { history: { key } } } = this;
    this.add(run, { isReady: () => editor.history.key === key && isDone(editor.job) });
  }

  /** Adds an action that gives a clip a new job. `request(id, removed)` submits it, for the job and the removed objects of a step. */
  submit(request, options) { this.add((key, signal) => this.#submit(request, key, signal), options); }

  /** Runs the actions whose jobs have become ready. */
  resume() { for (const key of [...this.#queues.keys()]) this.#runNext(key); }

  /** Ends all actions of a clip. */
  cancel(key = this.editor.history.key) {
    this.#queues.get(key)?.[0].request?.abort();
    if (this.#queues.delete(key)) this.#draw(key);
  }

  async #runNext(key) {
    const [action] = this.#queues.get(key) ?? [];
    if (!clip(key)) return this.cancel(key);
    if (!action || action.request || !action.isReady(this.editor.files.statuses.get(currentStep(key).id))) return;
    const { signal } = action.request = new AbortController();
    try {
      await action.run(key, signal);
    } catch (error) {
      if (!signal.aborted) notice('action', pageText(error.message));
    }
    if (signal.aborted) return;
    const rest = this.#queues.get(key).slice(1);
    if (rest.length) this.#queues.set(key, rest); else this.#queues.delete(key);
    this.#runNext(key);
    this.#draw(key);
  }

  async #submit(request, key, signal) {
    const { history, files: { statuses } } = this.editor, { at } = clip(key), { id, removed } = currentStep(key);
    notice('action');
    const job = await whenAnswered(() => request(id, removed), signal);
    if (signal.aborted || !clip(key)) return deleteJob(job.id);
    statuses.set(job.id, job);
    if (job.progress.frames && !job.applies_corrections) return history.replaceJob(id, { id: job.id, shorter: id }, key); // Undo would lose the added frames
    // A click on an object takes effect at once, so the request may be out of date.
    const now = currentStep(key), lacksObject = removed.some(object => !now.removed.includes(object));
    const keepsLaterClicks = now.removed.length === removed.length || haveSameIds(statuses.get(id), job);
    if (now.id === id && !lacksObject && keepsLaterClicks) return history.insertJob(job.id, at, key);
    await deleteJob(job.id);
    return this.#submit(request, key, signal);
  }

  #draw(key) { if (key === this.editor.history.key) this.editor.draw(); }
}
