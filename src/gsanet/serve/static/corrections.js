// Corrections: a click or a stroke changes the mask of the frame that is shown, which the server returns at once. "Apply" makes
// the marks of all frames hold for their shots, in a new job. The page sends only what the person did. The server knows the shots and earlier marks.

import { isDone } from './actions.js';
import { getMask, submitCorrection } from './api.js';
import { Brush } from './brush.js';
import { UNEDITED } from './compositor.js';
import { Gestures } from './gestures.js';
import { bindKeys } from './keys.js';
import { $, clock, element, notice } from './page.js';
import { decodeMask } from './preview.js';
import { Tools } from './tools.js';
import { Zoom, placeAt } from './zoom.js';

const MARKED = { ...UNEDITED, background: 'original' }; // the look of the frame with its tinted mask
const COMPARED = { ...UNEDITED, background: 'transparent', tint: false }; // and that of the cut-out beside the original
const OUTLINE = 1 / 300; // its width without zoom, relative to the long side

const MAX_CLICKS = 200, MAX_STROKE_POINTS = 5000, MAX_FRAMES = 101; // of one correction. The server uses the same values.

const HINTS = {
  correct: 'Choose Keep or Remove. Then click a part, or paint with the brush.',
  replace: 'Click the person or thing that you want, or paint it with the brush.',
  more: 'Mark more, here or in other frames.',
  sending: 'Starting your correction.',
  nothing: 'Nothing was found there. Click its middle.',
  kept: 'This place is kept already. Choose Remove to drop it, or the brush for details.',
  removed: 'This place is removed already. Choose Keep to add it, or the brush for details.',
};

const isStroke = mark => 'points' in mark;

const fitsOneRequest = marks => marks.filter(mark => !isStroke(mark)).length <= MAX_CLICKS
  && marks.flatMap(({ points = [] }) => points).length <= MAX_STROKE_POINTS && new Set(marks.map(({ time }) => time)).size <= MAX_FRAMES;

/** The clicks and strokes in a correction of the server. A click has no width. */
const marksOf = ({ hint, exclude, strokes, marks }) => [
  ...hint.map(point => ({ points: [point], keep: true })), ...exclude.map(point => ({ points: [point], keep: false })), ...strokes, ...marks,
];

export class Corrections {
  constructor(editor) {
    this.editor = editor;
    this.mode = null; // 'correct' or 'replace' while the person points
    this.answers = new Map(); // time of a frame -> {request, mask, count}: the mask shows the first `count` marks of the frame
    this.advice = null; // name of the hint about the last click
    const isActive = () => this.active && Boolean(editor.job);
    const tools = new Tools(isActive, () => this.brush.draw());
    const zoom = new Zoom(isActive, () => { if (isActive()) this.draw(); });
    const brush = new Brush(editor, tools, strokes => this.#add(strokes));
    const gestures = new Gestures(isActive, { tools, zoom, brush, player: editor.player }, position => this.#click(...placeAt(position)));
    Object.assign(this, { tools, zoom, brush, gestures });
    for (const mode of ['correct', 'replace']) $(mode).onclick = () => editor.actions.addInEditor(() => this.begin(mode));
    $('compare').onchange = () => this.draw();
    $('brush-fills').onchange = () => this.#refill();
    $('discard').onclick = () => this.#discard();
    bindKeys(() => this.active, { escape: () => this.#discard() });
    $('apply').onclick = () => {
      const [first, ...more] = [...new Set(this.#clicks.map(({ time }) => time))].map(time => this.#options(time));
      this.#submit({ ...first, more });
    };
    $('separate').onclick = () => this.#submit({});
    $('again').onclick = () => this.#runAgain({ quality: 'best' });
    $('again-commercial').onclick = () => this.#runAgain({ commercial: true });
    $('backdrop').onchange = $('backdrop-color').onchange = () => {
      this.#runAgain({ backdrop: $('backdrop').value === 'named' ? $('backdrop-color').value : $('backdrop').value });
    };
  }

  /** Segments the clip again with some changed options. The server repeats all corrections. */
  #runAgain(changes) {
    const { start, end } = this.editor.trim.options;
    this.#submit({ ...changes, part: [start, end] });
  }

  /** Continues a stopped correction. */
  resume() { this.#submit({}); }

  /** Adds a whole thing to its shot, or removes it. Its point is in the frame at its time. */
  setThing({ point, time = this.#time }, adds) { this.#submit({ time, [adds ? 'hint' : 'exclude']: [point], whole: true }); }

  get active() { return this.mode !== null; }

  /** Marks that are not applied yet: clicks, and the strokes of brush.js. */
  get #clicks() { return this.editor.history.step.clicks; }

  get #time() { return this.editor.preview.time(this.editor.player.index); }

  /** The mask of the frame that is shown after its clicks, if it has any. */
  get mask() { return this.#clicks.some(({ time }) => time === this.#time) ? this.answers.get(this.#time)?.mask : undefined; }

  /** Begins with another job. */
  open() {
    this.#setMode(null);
    this.answers = new Map();
  }

  /** Shows the clicks of the current step, in the frame where they differ from the step before. */
  showStep() {
    const { history: { step: { clicks, replaces } }, preview, player } = this.editor, before = this.shownClicks ?? [];
    const changed = (clicks.length < before.length ? before : clicks).at(-1);
    if (clicks.length) this.#setMode(replaces ? 'replace' : 'correct');
    if (this.active && changed && clicks.length !== before.length && preview.length) player.seek(preview.indexAt(changed.time));
    this.shownClicks = clicks;
    this.advice = null;
    player.redraw();
  }

  /** Another mode begins with the whole frame in view, and with its mask. */
  #setMode(mode) {
    if (mode === this.mode) return;
    if (mode && $('compare').checked) $('compare').click();
    this.mode = mode;
    $('stage').classList.toggle('correcting', this.active);
    this.editor.player.staysInPreview = this.active;
    this.gestures.cancel();
    this.tools.begin();
    this.zoom.fit();
  }

  /** Shows the original, with its objects tinted. */
  begin(mode) {
    this.#setMode(mode);
    this.advice = null;
    this.editor.player.seek(this.editor.player.index);
    this.editor.player.redraw();
    this.editor.draw();
  }

  /** Returns to the result. Undo brings the clicks back. */
  #discard() {
    if (!this.active) return;
    this.editor.actions.cancel();
    this.#setMode(null);
    if (this.#clicks.length) this.editor.history.add({ clicks: [] }); else this.editor.showStep();
  }

  #click(x, y) {
    if ([x, y].some(part => part < 0 || part > 1)) return;
    const { compositor, player } = this.editor, { adds } = this.tools, id = compositor.objectAt(x, y);
    player.play(false);
    const isKept = id > 0 && (Boolean(this.mask) || !compositor.removed.has(id));
    this.#add([{ time: this.#time, x: Number(x.toFixed(4)), y: Number(y.toFixed(4)), adds }]);
    if (this.mode === 'correct' && adds === isKept) {
      this.advice = adds ? 'kept' : 'removed';
      this.draw();
    }
  }

  /** Adds marks as one step. */
  #add(marks) {
    this.editor.actions.addInEditor(() => {
      const clicks = [...this.#clicks, ...marks];
      if (fitsOneRequest(clicks)) this.editor.history.add({ clicks, replaces: this.mode === 'replace' });
      else notice('action', 'This correction cannot take more marks. Click "Apply to the clip", and then mark more.');
    });
  }

  /** Gives the last stroke the new choice of Fill, if its frame is shown. */
  #refill() {
    const last = this.#clicks.at(-1), { fills } = this.tools;
    if (last?.time === this.#time && isStroke(last)) this.editor.history.add({ clicks: [...this.#clicks.slice(0, -1), { ...last, fills }] });
  }

  #marksAt(time) { return this.#clicks.filter(mark => mark.time === time); }

  /** The marks of a frame as the server takes them, in pixels. */
  #options(time) {
    const { job, objects } = this.editor, marks = this.#marksAt(time), replaces = this.mode === 'replace';
    return {
      time,
      marks: marks.map(({ x, y, points = [[x * job.width, y * job.height]], width, adds, fills }) => ({ points, width, keep: adds, fill: fills })),
      object: 0,
      replace: replaces && marks.length > 0,
      removed: objects.removed,
    };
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
    const options = JSON.parse(request), { time } = options, count = this.#marksAt(time).length;
    this.asking = true;
    try {
      const file = await getMask(id, options);
      answers.set(time, { request, count, mask: count ? await decodeMask(file) : undefined });
    } catch (error) {
      answers.set(time, { ...answers.get(time), request }); // the last mask stays
      if (error.status !== 422) notice('action', error.message);
      else if (editor.id === id && count && request === JSON.stringify(this.#options(time))) {
        const refused = JSON.stringify(this.#clicks);
        editor.history.withdraw(step => step.id === id && JSON.stringify(step.clicks) === refused);
        if (options.replace) this.advice = 'nothing'; else notice('action', error.message);
      }
    }
    this.asking = false;
    editor.player.redraw();
    editor.draw();
  }

  /** Opens a job with these options and without the removed objects, as a new step. */
  #submit(options) {
    this.editor.actions.submit((id, removed) => submitCorrection(id, { ...options, removed }), { isReady: isDone, name: JSON.stringify(options) });
  }

  /** Draws the tools and the marks on the time line. */
  draw() {
    const { job, preview, player, actions } = this.editor, clicks = this.#clicks;
    $('pointing-hint').textContent = HINTS[actions.count ? 'sending' : this.advice ?? (clicks.length ? 'more' : this.mode ?? 'correct')];
    const applied = (job?.corrections ?? []).filter(correction => marksOf(correction).length);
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

  /** Draws the marks of the frame that is shown, and sets its look. */
  drawFrame() {
    const { compositor, job, preview, player } = this.editor, { active } = this, replaces = this.mode === 'replace';
    const marks = this.#marksAt(this.#time), clicks = marks.filter(mark => !isStroke(mark));
    const asked = marks.length > 0 && Boolean(this.#request());
    const tint = !replaces || Boolean(this.mask);
    const removed = replaces || this.mask ? new Set() : undefined; // an answer lacks the removed objects, and may reuse their IDs
    const width = job && OUTLINE * Math.max(job.width, job.height) / Math.sqrt(this.zoom.factor); // it would hide the details
    const look = $('compare').checked ? COMPARED : { ...MARKED, tint, outline: tint ? '#ffffff' : undefined, outline_width: width };
    compositor.override = active ? { ...look, removed } : {};
    const applied = (this.mode === 'correct' && job ? job.corrections : []).filter(({ time }) => preview.indexAt(time) === player.index)
      .flatMap(marksOf).filter(({ width }) => !width).map(({ points: [[x, y]], keep }) => ({ x: x / job.width, y: y / job.height, adds: keep }));
    $('clicks').classList.toggle('active', active);
    $('clicks').replaceChildren(...applied.map(click => ring(click, 'applied')), ...clicks.map(click => ring(click, asked ? 'asked' : '')));
    this.brush.showPending(marks.slice(this.answers.get(this.#time)?.count).filter(isStroke));
    $('apply').disabled = !this.#clicks.length || asked || !job || this.editor.actions.count > 0;
    this.#ask();
  }
}

const ring = ({ x, y, adds }, state) => element('span', {
  className: `${adds ? 'adds' : 'removes'} ${state}`, style: `left: ${100 * x}%; top: ${100 * y}%`,
}, element('b', { textContent: adds ? '+' : '−' }));
