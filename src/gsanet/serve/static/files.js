// The files of this browser: uploads one after the other, and the list of results until they expire.

import { deleteJob, getJobs, getLimits, stopJob, submitClip, wait } from './api.js';
import { backgroundFiles } from './background_files.js';
import { $, addsFrames, causeOf, clearNotices, duration, element, isOver, notice, pageText, progressText } from './page.js';
import { askAboutPaidWork, newClipOptions } from './settings.js';
import { change, clip, clipOfJob, clips, forget, jobsOf, remember } from './store.js';

export const SAMPLE = 'sample'; // ID of its result on the server

const POLL = [0.3, 2]; // seconds between two requests while the open job runs, and after
const UNDO_SECONDS = 60; // for which a deleted clip can be brought back

export class Files {
  constructor() {
    this.uploads = []; // {file, sent, abort}, newest first
    this.rejected = []; // uploads with the `error` of the server, newest first
    this.lastUpload = Promise.resolve();
    this.statuses = new Map(); // of jobs, by ID
    this.noAnswer = 'The server does not answer. Trying again.';
    this.rows = new Map(); // of the list, by upload or key of a clip
    addEventListener('beforeunload', event => { if (this.uploads.length) event.preventDefault(); });
    addEventListener('popstate', () => this.#openAddress());
  }

  /** The upload that the editor shows. */
  get shownUpload() { return this.editor.id ? undefined : this.uploads.find(({ file }) => file === this.editor.original); }

  /** Uploads files. The first one is opened as soon as the server has it. */
  async add(files) {
    if (!files.length) return;
    await askAboutPaidWork();
    clearNotices();
    files.forEach((file, i) => {
      const upload = { file, sent: 0, abort: new AbortController() };
      upload.abort.signal.onabort = () => this.#end(upload);
      this.uploads.unshift(upload);
      this.lastUpload = this.lastUpload.then(() => this.#upload(upload, i === 0));
    });
    this.editor.open(null, files[0]);
    this.#draw();
  }

  async #upload(upload, open) {
    const { file, abort: { signal } } = upload;
    try {
      signal.throwIfAborted();
      const { max_size: size, max_seconds: seconds } = await getLimits();
      if (file.size > size * 1e6) throw new Error(`it is larger than ${size} MB, which this server takes.`);
      const job = await this.#submit(upload, { ...newClipOptions(), end: seconds }); // the handles choose another part
      const { key } = remember(job);
      this.statuses.set(job.id, job);
      if (open || $('editor').hidden) this.open(job.id, file);
      else if (job.state === 'failed') reportFailure(key, job); // no later status shows a change
    } catch (error) {
      if (!signal.aborted) this.#reject(upload, pageText(error.message));
    }
    this.#end(upload);
  }

  /** Keeps the row of an upload that the server has not accepted. */
  #reject(upload, error) {
    this.rejected.unshift(Object.assign(upload, { error }));
    notice(upload, `${upload.file.name}: ${error}`);
  }

  /** Sends a file until the server has room. */
  async #submit(upload, options) {
    const { file, abort: { signal } } = upload;
    for (;;) {
      signal.throwIfAborted();
      try {
        return await submitClip(file, options, sent => {
          upload.sent = sent;
          if (upload === this.shownUpload) this.editor.draw();
          this.#draw();
        }, signal);
      } catch (error) {
        if (error.status !== 429 && error.status !== 0) throw error; // too many jobs wait, or the connection is lost
        notice('busy', `${error.status ? 'The server is busy.' : error.message} The file is sent again in a moment.`);
        await wait(5);
        notice('busy');
      }
    }
  }

  #end(upload) {
    const wasShown = upload === this.shownUpload;
    this.uploads = this.uploads.filter(other => other !== upload);
    if (upload.abort.signal.aborted) this.rejected = this.rejected.filter(other => other !== upload);
    if (wasShown) this.#openAddress(); // it was not accepted
    this.#draw();
  }

  /** Opens the result in the address, or the welcome page. */
  #openAddress() {
    const id = location.hash.slice(1);
    if (canOpen(id)) return this.open(id);
    history.replaceState(null, '', location.pathname); // Back then leads further back
    this.close();
  }

  /** Opens the last result, or the one in the address, which others may have sent. Then follows all results. */
  async restore() {
    const linked = location.hash.slice(1);
    if (linked && linked !== SAMPLE && !clipOfJob(linked)) remember({ id: linked, name: 'The linked file' });
    await this.#update();
    const last = canOpen(linked) ? linked : listed().find(({ deleted }) => !deleted)?.key;
    if (last && $('editor').hidden) this.open(last);
    for (;;) {
      await Promise.race([wait(POLL[this.editor.follows ? 0 : 1]), new Promise(done => { this.poll = done; })]);
      await this.#update();
    }
  }

  /** Opens the clip of a job, at its current step. The button Back returns to the page before it. */
  open(id, file) {
    const { key, steps, deleted } = clipOfJob(id) ?? remember({ id, name: 'The sample' });
    if (deleted) change(key, { deleted: undefined });
    if (!steps.some(step => location.hash === `#${step.id}`)) history.pushState(null, '', `#${id}`);
    this.editor.open(key, file);
  }

  /** Shows that the editor has another job, and fetches its status. */
  follow(id) {
    history.replaceState(null, '', `#${id}`);
    this.#draw();
    this.poll?.();
  }

  /** Stops what the person waits for: an upload, a job, and the changes that follow it. Finished frames, earlier results, marks and edits stay. */
  cancel() {
    const { editor, editor: { history, trim } } = this, job = this.statuses.get(editor.id);
    trim.cancelChanges();
    if (this.shownUpload) this.shownUpload.abort.abort();
    else if (addsFrames(job)) trim.stop();
    else if (job && !isOver(job) && !editor.withdraw(job)) this.#delete(history.key);
  }

  /** Returns to the welcome page. */
  close() {
    if (location.hash) history.pushState(null, '', location.pathname);
    this.editor.close();
    this.#draw();
  }

  /** Fetches the status of all jobs, and removes the steps of those that the server has deleted. */
  async #update() {
    const { editor } = this, ids = [...new Set(clips().flatMap(({ steps }) => steps.map(({ id }) => id)))];
    if (!ids.length) return;
    try {
      const jobs = await getJobs(ids), before = new Map(this.statuses);
      for (const id of ids) this.statuses.delete(id); // a job that was submitted meanwhile stays
      for (const job of jobs) this.statuses.set(job.id, job);
      this.#reportFailures(before);
      if (this.wasAway && editor.id && (editor.follows || editor.job?.state !== this.statuses.get(editor.id)?.state)) {
        editor.reload(); // a new server may have other frames
        editor.showStep(); // its clicks stay in view
      }
      this.wasAway = false;
      if (editor.follows && this.statuses.has(editor.id)) await editor.update(this.statuses.get(editor.id));
      editor.actions.resume();
      notice('server');
      await this.removeDeleted(UNDO_SECONDS);
    } catch (error) {
      this.wasAway = true;
      return notice('server', error.status === 0 ? this.noAnswer : `${error.message} Trying again.`);
    }
    const exists = ({ id }) => this.statuses.has(id) || !ids.includes(id), lost = [];
    for (const { key, name, steps, at } of clips().filter(({ steps }) => !steps.every(exists))) {
      if (!exists(steps[at])) lost.push(name);
      if (steps.some(exists)) change(key, { steps: steps.filter(exists), at: Math.max(0, steps.slice(0, at + 1).filter(exists).length - 1) });
      else this.#forget(key);
      if (key === editor.history.key) editor.showStep();
    }
    if (lost.length) notice('files', `Deleted from the server: ${lost.join(', ')}. Open the file again to cut it out again.`);
    this.#draw();
  }

  /** Names each clip that is not open, if its job has failed since the statuses `before`. */
  #reportFailures(before) {
    for (const { key, steps, at, deleted } of clips()) {
      const job = this.statuses.get(steps[at].id), wasRunning = before.has(job?.id) && !isOver(before.get(job.id));
      if (job?.state !== 'failed' || deleted || key === this.editor.history.key) notice(key);
      else if (wasRunning) reportFailure(key, job);
    }
  }

  #forget(key) {
    notice(key);
    forget(key);
    backgroundFiles.delete(key).catch(() => {});
    if (key === this.editor.history.key) this.close();
  }

  /** Marks a clip as deleted, and stops its job. Its files stay for a while, so that Undo can bring it back. */
  #delete(key) {
    const { steps, at } = clip(key), { id } = steps[at], { editor } = this;
    editor.trim.cancelChanges(key);
    if (addsFrames(this.statuses.get(id))) (editor.job?.id === id ? editor.trim.stop() : stopJob(id)).catch(() => {});
    change(key, { deleted: Date.now() });
    if (key === editor.history.key) this.close();
    this.#draw();
  }

  /** Deletes the files of the clips that were deleted at least some seconds ago. */
  removeDeleted(seconds) {
    return Promise.all(clips().filter(({ deleted }) => Date.now() - deleted >= 1000 * seconds).map(({ key }) => this.#remove(key)));
  }

  /** Deletes the jobs of a clip with their files. */
  async #remove(key) {
    const ids = jobsOf(clip(key)).filter(id => id !== SAMPLE);
    this.#forget(key);
    this.#draw();
    await Promise.allSettled([...ids.map(deleteJob), this.onDelete?.(key)]);
  }

  /** Shows uploads and clips. */
  #draw() {
    const rows = [
      ...this.uploads.map(upload => this.#row(upload, upload.file.name, upload.sent ? `Uploading, ${Math.round(100 * upload.sent)} %` : 'Waiting')),
      ...this.rejected.map(upload => this.#row(upload, upload.file.name, `Not opened: ${upload.error}`)),
      ...listed().map(({ key, name, steps, at, deleted }) => {
        const job = this.statuses.get(steps[at].id);
        return this.#row(key, job?.name || name, deleted ? 'Deleted' : describe(job), Boolean(deleted));
      }),
    ];
    $('results').hidden = !rows.length;
    // Elements that stay are not moved, or they would lose the keyboard focus.
    const list = $('jobs');
    if (rows.length !== list.children.length || rows.some((row, i) => row !== list.children[i])) list.replaceChildren(...rows);
  }

  /** The row of an upload or of the clip with a key, up to date. */
  #row(key, name, text, isDeleted = false) {
    if (!this.rows.has(key)) {
      const open = element('button', { className: 'open' }), undo = element('button', { className: 'undo', textContent: 'Undo' });
      const remove = element('button', { textContent: '×' });
      open.onclick = undo.onclick = () => {
        clearNotices();
        this.open(key);
      };
      remove.onclick = () => {
        if (key.file) key.abort.abort();
        else if (clip(key)?.deleted) this.#remove(key);
        else this.#delete(key);
      };
      this.rows.set(key, element('li', {}, open, element('span'), undo, remove));
    }
    const row = this.rows.get(key), [open, status, undo, remove] = row.children;
    open.disabled = Boolean(key.file) || isDeleted;
    undo.hidden = !isDeleted;
    open.textContent = open.title = name;
    open.ariaCurrent = key === this.editor.history.key ? 'true' : null;
    status.textContent = text;
    remove.ariaLabel = remove.title = isDeleted ? `Delete ${name} for good` : `Delete ${name}`;
    return row;
  }
}

/** Whether an address may open the clip of a job. Only Undo in its row brings a deleted clip back. */
const canOpen = id => (id === SAMPLE || Boolean(clipOfJob(id))) && !clipOfJob(id)?.deleted;

/** Names the failed job of a clip that is not open. */
const reportFailure = (key, job) => notice(key, `${job.name}: ${causeOf(job)}`);

/** The clips in the list of files. The sample is one of them when it has a job of its own. */
const listed = () => clips().filter(({ steps }) => steps.some(({ id }) => id !== SAMPLE));

function describe(job) {
  if (!job) return '';
  if (!isOver(job)) return progressText(job);
  if (job.unreadable) return job.error;
  const model = job.model === 'free' ? ', for commercial use' : '';
  const state = { done: `Quality ${job.options.quality}${model}`, failed: job.error && `Failed: ${causeOf(job)}`, cancelled: 'Cancelled', stopped: 'Stopped' }[job.state];
  const text = job.state === 'done' && job.uncorrected.length ? 'Correction stopped' : state;
  return job.expires_in === null ? text : `${text}, deleted in ${duration(job.expires_in)}`;
}
