// The editor: shows one job, and connects its playback, its look, its objects and its downloads.

import { Actions, haveSameIds } from './actions.js';
import { Analysis } from './analysis.js';
import { getSource, stopJob } from './api.js';
import { Compositor } from './compositor.js';
import { Corrections } from './corrections.js';
import { Downloads } from './downloads.js';
import { Edits } from './edits.js';
import { History } from './history.js';
import { Look } from './look.js';
import { showMaps } from './maps.js';
import { Objects } from './objects.js';
import { Overview } from './overview.js';
import { $, addsFrames, causeOf, element, isOver, mayAutoplay, notice, progressText, warningsOf } from './page.js';
import { Placement } from './placement.js';
import { Player } from './player.js';
import { Preview } from './preview.js';
import { Source } from './source.js';
import { Things } from './things.js';
import { Trim } from './trim.js';

export class Editor {
  /** `files` is the list of files, which opens jobs here. */
  constructor(files) {
    this.files = files;
    this.id = null; // of the open job; a file that is uploaded has none yet
    this.job = null; // its last status
    this.compositor = new Compositor($('canvas'));
    this.actions = new Actions(this);
    this.history = new History(this.actions, () => this.showStep(), () => this.showClip());
    this.player = new Player(frame => this.#showFrame(frame), () => this.overview.draw());
    this.overview = new Overview(this);
    this.trim = new Trim(this);
    this.things = new Things(this);
    this.objects = new Objects(this);
    this.edits = new Edits(this);
    this.placement = new Placement(this);
    this.analysis = new Analysis(this);
    this.downloads = new Downloads(this);
    this.look = new Look(this.compositor, this.history, () => {
      this.downloads.draw();
      this.placement.draw();
    });
    this.corrections = new Corrections(this);
    $('maps-update').onclick = () => showMaps(this.id, this.preview.time(this.player.index));
    $('maps').ontoggle = () => {
      if ($('maps').open && !$('maps-images').children.length) $('maps-update').click();
    };
  }

  /** Returns to the welcome page. */
  close() {
    this.open(null);
    $('welcome').hidden = false;
    $('editor').hidden = true;
    document.querySelector('main').append($('results'));
    document.title = 'gsanet';
  }

  /** Opens the clip with a key, or a file that is uploaded, without one. `file` is the clip, if it comes from this page. */
  open(key, file) {
    this.history.key = key;
    this.source = null;
    for (const topic of ['action', 'background']) notice(topic);
    this.overview.reset();
    this.#load(false);
    this.#showOriginal(file);
    this.showClip();
  }

  /** Shows the look and the current step of the open clip. */
  showClip() {
    this.look.show();
    this.showStep();
  }

  /** Shows the current step of the history. */
  showStep() {
    if (this.history.step.id !== this.id) this.reload();
    this.objects.showStep();
    this.edits.showStep();
    this.look.showDefault();
    this.corrections.showStep();
    this.draw();
  }

  /** Loads the job of the current step. The image stays until its frame is ready. */
  reload() { this.#load(true); }

  #load(replaces) {
    const { id } = this.history.step, status = this.files.statuses.get(id);
    const continues = replaces && status?.can_stop && haveSameIds(this.files.statuses.get(this.id), status);
    this.preview?.pause();
    Object.assign(this, { id, preview: new Preview(id), job: null, isUnreadable: false, replaces });
    this.corrections.open();
    this.player.open(this.preview, replaces && Boolean(this.source));
    if (!continues) { // otherwise, the next click would find no buttons
      this.objects.update(this.preview);
      this.things.clear();
    }
    notice('download');
    $('maps').open = false;
    $('maps-images').replaceChildren();
    notice('job', this.compositor.gl ? '' : 'This browser cannot show the result: it has no WebGL 2. Downloads work.');
    if (id) this.files.follow(id);
  }

  /** Whether the open job changes. */
  get follows() { return this.id && !this.isUnreadable && !(this.job && isOver(this.job)); }

  /** Whether a change of the person has not become a job yet. */
  get isSending() { return this.actions.count > 0 || this.trim.isSettling; }

  /** Shows the new status of the open job, and the frames that are ready. */
  async update(job) {
    if (job.unreadable) return this.#showUnreadable(job);
    const { preview } = this, source = this.source ?? new Source(await getSource(job.id));
    if (job.state !== 'waiting' && await preview.update()) this.player.redraw();
    if (this.preview !== preview || !this.id) return;
    if (job.state === 'failed' && this.history.step.shorter) return this.#keepFinishedFrames(job);
    if (job.state === 'failed' && (job.applies_corrections || !preview.length) && this.withdraw(job)) return;
    if (addsFrames(this.job) && isOver(job)) this.trim.measure(job);
    Object.assign(this, { job, source });
    this.#showOriginal(null);
    this.compositor.frameHeight = job.height;
    this.trim.draw();
    this.player.update(source, job, isOver(job));
    if (preview.length || isOver(job)) this.objects.update(preview);
    const click = this.history.step.clicks.at(-1);
    if (click && preview.length) this.player.seek(preview.indexAt(click.time));
    if (!preview.length && !this.replaces) $('editor').style.setProperty('--aspect', job.width / job.height);
    if (job.state === 'failed') {
      notice('job', `${job.name}: ${causeOf(job)}`);
      this.actions.cancel(); // they would wait for its masks
    }
    if (job.state === 'done') notice('job', warningsOf(job, job.damage)); // the line beside Download names these
    this.draw();
  }

  /** Shows why the server cannot open a job. Undo still leads to the earlier steps of its clip. */
  #showUnreadable(job) {
    Object.assign(this, { isUnreadable: true, replaces: false });
    notice('job', `${job.name || job.id}: ${job.error}`);
    this.draw();
  }

  /** Returns to the masks and marks before a job that is canceled or has failed. Returns whether there are any. */
  withdraw(job) {
    const keepsIds = id => haveSameIds(this.files.statuses.get(id), job);
    const returns = this.history.withdraw(step => step.id === job.id, keepsIds);
    if (returns && job.error) notice('action', `${job.name}: ${causeOf(job)}`);
    return returns;
  }

  /** Ends a failed job of a wider part with its finished frames. If they are lost, the job of the shorter part returns. */
  async #keepFinishedFrames(job) {
    const { id, name } = job, { key, step: { shorter } } = this.history, { state } = await stopJob(id);
    notice('action', `${name}: ${causeOf(job)}`);
    if (state !== 'done') this.history.replaceJob(id, { id: shorter, shorter: undefined }, key);
    else if (this.id === id) this.reload();
  }

  /** Shows the progress of the job or upload, and the tools that have an effect now. */
  draw() {
    const { job, original, isSending, corrections: { active }, files: { shownUpload } } = this;
    const isImage = job ? job.media === 'image' : Boolean(original?.type.startsWith('image/'));
    const over = Boolean(job) && isOver(job) && !isSending, hasImage = this.preview.length > 0 || this.replaces;
    if ($('editor').hidden) $('first-column').append($('results'));
    $('welcome').hidden = true;
    $('editor').hidden = false;
    $('editor').dataset.state = isSending ? 'sending' : job?.state ?? (this.isUnreadable ? 'failed' : 'waiting');
    document.title = job ? `${job.name} - gsanet` : original?.name ?? 'gsanet';
    if (!hasImage) $('canvas').hidden = true;
    $('progress').hidden = active || over || this.isUnreadable;
    $('pointing').hidden = !active;
    $('downloads').hidden = active || !over;
    $('downloads').inert = over && !this.trim.covered;
    const status = this.files.statuses.get(this.id); // a new job has it before its preview
    $('cancel').textContent = addsFrames(status) ? 'Stop' : 'Cancel';
    $('stop-correction').hidden = !(job?.can_stop && job.applies_corrections && job.progress.frames);
    $('cancel').disabled = !status && !shownUpload;
    $('cut-out').inert = $('look').inert = active || !hasImage;
    $('timeline').inert = $('transport').inert = !this.source;
    $('work').style.visibility = this.source ? '' : 'hidden';
    $('corrections').inert = $('backdrop-choice').inert = job?.state !== 'done';
    for (const part of ['timeline', 'part-text', 'previous', 'play', 'next', 'overview-toggle', 'position']) $(part).hidden = isImage;
    $('work').hidden = isImage && job?.state !== 'stopped'; // it has Continue
    $('again').hidden = job?.options.quality === 'best' || (isImage && job?.corrections.length > 0); // its only mask would stay
    const backdrop = job?.options.backdrop ?? 'auto', isColor = backdrop.startsWith('#');
    if (!isSending) $('backdrop').value = isColor ? 'named' : backdrop;
    if (isColor && !isSending) $('backdrop-color').value = backdrop;
    $('backdrop-color').hidden = !isColor;
    this.#drawProgress();
    this.history.draw();
    this.trim.draw();
    if (job) this.player.drawTimeline(job.uncorrected);
    this.corrections.draw();
    this.things.draw();
    this.placement.draw();
    this.downloads.draw();
    this.overview.draw();
  }

  #drawProgress() {
    const { job, original, isSending, actions: { count }, files: { shownUpload } } = this, isRunning = Boolean(job) && !isOver(job);
    const { frames, total } = isRunning ? job.progress : {}, done = shownUpload?.sent ?? (total && frames / total);
    if (done == null) $('bar').removeAttribute('value'); else $('bar').value = done;
    const uploading = done < 1 ? `Uploading ${original?.name}, ${Math.round(100 * done)} %` : `Checking ${original?.name}`;
    const waiting = count ? `. ${count} more change${count > 1 ? 's follow' : ' follows'}` : '';
    const starting = isSending ? 'Starting your change' : shownUpload ? uploading : 'Reading the file';
    $('progress-text').textContent = isRunning ? progressText(job) + waiting : starting;
  }

  /** Shows a file itself until the server has it; nothing if the browser cannot read it. */
  #showOriginal(file) {
    if (file && file === this.original) return; // it plays on
    this.original = file;
    URL.revokeObjectURL($('original').firstChild?.src);
    const url = file && URL.createObjectURL(file), shown = { src: url, poster: url, muted: true, loop: true, autoplay: mayAutoplay(), playsInline: true };
    $('original').replaceChildren(...(file ? [element('video', shown)] : [])); // the poster shows images
  }

  #showFrame(frame) {
    $('canvas').hidden = false;
    this.corrections.drawFrame();
    this.things.draw();
    this.downloads.drawContents();
    this.look.showAt(Math.max(0, this.preview.time(this.player.index) - this.preview.time(this.player.part[0])), this.player.playing);
    const crop = this.corrections.active ? undefined : this.downloads.cropAt(this.player.index);
    this.compositor.show({ ...frame, ...this.analysis.at(this.player.index), mask: this.corrections.mask ?? frame.mask, crop }, this.preview.pixel_aspect);
    $('editor').style.setProperty('--aspect', this.compositor.canvas.width / this.compositor.canvas.height);
    this.placement.draw();
  }
}
