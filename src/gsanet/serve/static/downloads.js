// Downloads, named by what they are for. The server renders each file with the look that the page shows.

import { deleteJob, finished, getCrops, getPlan, serverUrl, submitExport } from './api.js';
import { drawContents } from './contents.js';
import { LatestAnswer } from './latest_answer.js';
import { $, element, notice, pageText, warningsOf } from './page.js';
import { titleFile } from './title.js';

const WHITE = '#ffffff';
const SHORT = 15; // seconds; longer animations are huge
const REFRAMING = ['aspect', 'resolution', 'social', 'crop']; // options that crop the frames. So does each margin, also 0.
const OF_CROPS = ['format', 'margin', 'shadow', 'grow', 'feather', 'outline', 'outline_width', 'start', 'end', 'objects']; // these change the crops

const OF_PLAN = [...REFRAMING, ...OF_CROPS, 'background', 'size', 'per_object'];
const SINGLE_FRAME = ['png', 'jpg'];

const pick = (options, names) => Object.fromEntries(names.map(name => [name, options[name]]));

const SAFARI = /Mac|iPhone|iPad/.test(navigator.platform); // plays WebM without its transparency

/** The usual format for a clip. */
function usual({ media, name }, transparent, short) {
  if (media === 'image') return 'png';
  if (media === 'animation' && short) return /\.gif$/i.test(name) ? 'gif' : 'webp';
  if (!transparent) return 'mp4';
  if (SAFARI) return short ? 'webp' : 'prores';
  return 'webm';
}

export class Downloads {
  constructor(editor) {
    this.editor = editor;
    this.running = new Map(); // ID of a job -> progress of its download
    this.exports = new Set(); // IDs of the jobs that render them
    this.chosen = {}; // key of a clip, or kind of upload -> kind of file
    const showError = error => notice('download', `The crop cannot be shown: ${error.message}`);
    this.crops = new LatestAnswer((id, options) => getCrops(id, options).catch(showError), before => {
      if (before || this.crops.value) editor.player.redraw();
      this.draw();
    });
    this.plan = new LatestAnswer((id, options) => getPlan(id, options).catch(() => {}), () => this.draw()); // the crops have the same error
    addEventListener('beforeunload', event => { if (this.exports.size) event.preventDefault(); });
    $('format').onchange = () => {
      this.chosen[editor.history.key] = $('format').value;
      if (!this.#isSingleFrame) this.chosen[editor.job?.media] = $('format').value; // a still is an exception
      notice('download');
      this.draw();
    };
    $('download').onclick = () => this.#download();
  }

  /** Draws the list and the button for the open job. */
  draw() {
    const { job, preview, compositor, player: { part: [first, last] } } = this.editor;
    if (!job) return this.drawContents();
    const short = preview.time(Math.min(last, preview.length - 1)) - preview.time(first) <= SHORT;
    for (const option of $('format').options) {
      option.hidden = job.media === 'image' && ![...SINGLE_FRAME, 'masks', 'coco'].includes(option.value);
      option.disabled = option.hidden || (!short && ['gif', 'webp'].includes(option.value));
    }
    const transparent = compositor.look.background === 'transparent';
    $('format').value = this.chosen[this.editor.history.key] ?? this.chosen[job.media];
    if (!$('format').selectedOptions[0] || $('format').selectedOptions[0].disabled) $('format').value = usual(job, transparent, short);
    $('per-object').parentElement.hidden = !this.#canSplit;
    $('download').disabled = this.running.has(job.id) || job.state !== 'done';
    const text = this.#options().background === WHITE && transparent ? 'Download on white' : 'Download';
    $('download').textContent = this.running.get(job.id) ?? text;
    this.drawContents();
    this.crops.update(job.id, this.#cropOptions);
    this.plan.update(job.id, this.#planOptions);
    this.editor.analysis.update({ ...this.editor.edits.options, ...this.#options() });
  }

  /** Says what the chosen kind of file will be, and what it will lack. */
  drawContents() {
    const { job, player, preview, compositor, look } = this.editor, shown = player.offset + player.index;
    const part = this.#isSingleFrame ? [shown, shown] : player.chosen;
    const file = job && $('format').value ? { part, options: this.#options(), isCutout: this.#isCutout, ...this.plan.of(job.id) } : undefined;
    const shows = file && [job.id, job.state, preview.length, [...compositor.removed], compositor.edits.title, look.followsTitle];
    const state = JSON.stringify([file, shows, $('downloads').hidden, $('continue').hidden]);
    if (state !== this.described) drawContents(this.editor, file); // a playing clip calls this for each frame
    this.described = state;
  }

  /** Stops the downloads that are not ready. */
  cancel() {
    const ids = [...this.exports];
    this.exports.clear();
    return Promise.allSettled(ids.map(deleteJob));
  }

  get #isSingleFrame() { return SINGLE_FRAME.includes($('format').value); }

  /** Whether the chosen kind of file shows the cut-out, and not its masks. */
  get #isCutout() { return !['masks', 'coco'].includes($('format').value); }

  /** Whether there can be one file for each object. */
  get #canSplit() {
    const { kept, ids } = this.editor.objects;
    return this.#isCutout && (kept ?? ids).length > 1;
  }

  /** The part of a frame that the download shows: x, y, width and height as fractions of the frame. Undefined for all of it. */
  cropAt(index) {
    const { job, player: { part: [first] } } = this.editor, crops = job && this.crops.of(job.id);
    if (!crops) return undefined;
    return crops[Math.max(0, Math.min(crops.length - 1, index - first))].map((pixels, i) => pixels / (i % 2 ? job.height : job.width));
  }

  /** The options of the export that decide its crops; null if it shows whole frames. */
  get #cropOptions() {
    const { job, compositor: { look } } = this.editor, options = this.#options();
    if (job.state !== 'done' || !(REFRAMING.some(name => options[name]) || options.margin !== undefined)) return null;
    return {
      ...pick(options, [...REFRAMING, ...OF_CROPS]),
      background: look.background === 'file' ? 'file' : undefined, // the subject stands at its bottom
      at: options.at === undefined ? undefined : options.start, // each time gives the crops of all frames
    };
  }

  /** The options of the export that decide its size and its warnings; null without a finished job. */
  get #planOptions() {
    if (this.editor.job.state !== 'done') return null;
    const options = this.#options();
    return { ...pick(options, OF_PLAN), background: options.background ?? 'file', at: options.at === undefined ? undefined : options.start };
  }

  /** Options of the export, for what the page shows now. */
  #options() {
    const { preview, player, compositor: { look }, objects } = this.editor, [first, last] = player.part;
    const [{ value, dataset }] = $('format').selectedOptions, kind = { format: value, ...JSON.parse(dataset.options ?? '{}') };
    const isOutside = this.#isSingleFrame && (player.index < first || player.index > last);
    const [start, end] = isOutside ? [player.index, player.index + 1] : [first, last + 1];
    let background = look.background === 'color' ? look.color : look.background;
    if (background === 'transparent' && ['mp4', 'jpg'].includes(kind.format)) background = WHITE;
    return {
      ...kind,
      ...(this.#isCutout ? this.editor.edits.options : {}),
      ...(background === 'blur' ? {} : { blur: undefined }),
      ...($('match-light').disabled ? { match_light: undefined } : {}),
      per_object: this.#canSplit && $('per-object').checked,
      threshold: look.threshold,
      start: preview.time(start),
      end: end < preview.length ? preview.time(end) : undefined,
      at: this.#isSingleFrame ? preview.time(player.index) : undefined,
      background: background === 'file' ? undefined : background,
      tint: look.tint ? look.tintColor : undefined,
      objects: objects.kept,
    };
  }

  /** The title as an image in the shape of the download, which the canvas may not have yet. Undefined without a title. */
  async #titleFile() {
    const { job, preview, edits } = this.editor, title = edits.title.value, options = this.#cropOptions;
    if (!title || !this.#isCutout) return undefined;
    const [width, height] = options ? (await getCrops(job.id, options))[0].slice(2) : [job.width, job.height];
    return titleFile(title, preview.pixel_aspect * width / height, job.width * job.height); // the server has accepted so many pixels
  }

  async #download() {
    const { editor } = this, { job } = editor;
    const show = text => {
      this.running.set(job.id, text);
      this.draw();
    };
    let submitted;
    show('Preparing');
    notice('download');
    try {
      const known = this.plan.of(job.id)?.warnings ?? []; // the line beside Download names these
      const options = this.#options(), isStill = this.#isSingleFrame && !options.match_light; // the light is that of all frames
      const files = await Promise.all([editor.look.file(isStill), this.#titleFile()]);
      submitted = await submitExport(job.id, options, ...files);
      this.exports.add(submitted.id);
      const done = await finished(submitted, ({ progress: { frames, total } }) => {
        if (total) show(`Preparing, ${Math.round(100 * frames / total)} %`);
      });
      this.exports.delete(submitted.id);
      notice('download', warningsOf(done, [...job.warnings, ...known]));
      element('a', { href: serverUrl(done.results[0].url), download: '' }).click();
    } catch (error) {
      if (!submitted || this.exports.delete(submitted.id)) notice('download', `The download failed: ${pageText(error.message)}`);
    }
    this.running.delete(job.id);
    this.draw();
  }
}
