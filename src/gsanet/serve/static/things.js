// Whole things that are no object of their own. Those of the paused frame can be clicked in it, and those of the shot
// that the cut-out lacks have a small image each. A click adds or removes one in its shot, in a new job.

import { getShotThings, getThings, wait } from './api.js';
import { SIDE } from './objects.js';
import { $, element } from './page.js';

const NAMES = { person: 'Person', animal: 'Animal', other: 'Thing' };
const DELAY = 0.25; // seconds for which a frame must stay before its request
const CONTEXT = 1.3; // side of a small image, relative to that of its thing
const KEPT = 12; // lists of frames and shots, with their images

/** Adds the path of a thing, and the image of its frame. */
const withImage = (thing, image) => ({ ...thing, image, path: new Path2D(thing.outline.map(polygon => `M${polygon.join(' ')}Z`).join('')) });

const frameImage = async (preview, index) => createImageBitmap((await preview.file(index))[0]);

export class Things {
  constructor(editor) {
    this.editor = editor;
    this.lists = new Map(); // key of a frame or a shot -> its things
    this.listed = []; // things of the shot whose buttons are shown
    this.clicked = new Set(); // things whose job has not finished
  }

  /** Removes the buttons. Otherwise, they stay until a corrected shot has its own, so that more things can be chosen. */
  clear() {
    this.listed = [];
    $('things').replaceChildren();
  }

  get #shotKey() {
    const { id, player, preview } = this.editor;
    return `${id}/shot ${preview.shots[player.index]}`;
  }

  /** The job and the frame that is shown, if things can be chosen there. */
  get #frameKey() {
    const { id, job, player, corrections, overview } = this.editor, isStill = !player.playing || job?.media === 'image';
    return job?.state === 'done' && isStill && !corrections.active && !overview.isOpen ? `${id}/${player.index}` : null;
  }

  /** Shows the things that can be added, and asks for those of another frame. */
  draw() {
    if (this.key !== this.#frameKey) this.point();
    this.key = this.#frameKey;
    this.#ask();
    const { follows, isSending, player, preview } = this.editor, shot = preview.shots[player.index] ?? this.shot;
    const ofShot = this.lists.get(this.#shotKey) ?? (shot === this.shot ? this.listed : []);
    this.shot = shot;
    if (!follows && !isSending) this.clicked.clear();
    const listed = ofShot.filter(thing => !this.#isChosen(thing) && !this.clicked.has(thing)); // an object has one image
    const isSame = listed.length === this.listed.length && listed.every((thing, i) => thing === this.listed[i]);
    if (!isSame) $('things').replaceChildren(...listed.map(({ button }) => button));
    this.listed = listed;
  }

  /** The thing at a place of the canvas, from 0 to 1 in both directions. */
  at(x, y) {
    if (!this.lists.has(this.key)) return undefined;
    const [left, top, width, height] = this.#crop;
    return this.#thingAt([left + x * width, top + y * height]);
  }

  /** The thing of the paused frame at a point, in its pixels. */
  #thingAt(point) {
    const context = $('pointed').getContext('2d');
    context.resetTransform();
    return this.lists.get(this.key)?.find(({ path }) => context.isPointInPath(path, ...point, 'evenodd'));
  }

  /** Outlines a thing, or none. It shows above the background, which may hide it. */
  point(thing) {
    if (thing === this.pointed) return;
    const canvas = $('pointed');
    this.pointed = thing;
    canvas.hidden = !thing;
    $('canvas').style.cursor = thing ? 'pointer' : '';
    if (!thing) return;
    const [left, top, width, height] = this.#crop, context = canvas.getContext('2d');
    [canvas.width, canvas.height] = [canvas.clientWidth, canvas.clientHeight].map(side => side * devicePixelRatio);
    context.scale(canvas.width / width, canvas.height / height);
    context.translate(-left, -top);
    Object.assign(context, { strokeStyle: '#ffbf4d', lineJoin: 'round', lineWidth: 6 * width / canvas.clientWidth });
    context.stroke(thing.path);
    this.#fill(context, thing);
  }

  toggle(thing) {
    this.point();
    this.clicked.add(thing);
    this.editor.corrections.setThing(thing, !this.#isChosen(thing));
  }

  #isChosen({ object }) { return object > 0 && !this.editor.compositor.removed.has(object); }

  /** The part of the frame that the canvas shows: x, y, width and height in pixels. */
  get #crop() {
    const { compositor, job } = this.editor;
    return compositor.crop.map((part, i) => part * (i % 2 ? job.height : job.width));
  }

  /** Asks for one list at a time, so that moving through the clip does not delay clicks. */
  async #ask() {
    const { key, lists, editor: { id, preview, player: { index } } } = this;
    const missing = key && [key, this.#shotKey].find(other => !lists.has(other));
    if (!missing || this.asking) return;
    this.asking = true;
    await wait(DELAY);
    if (key === this.#frameKey) {
      const things = missing === key ? this.#ofFrame(id, preview, index) : this.#ofShot(id, preview, preview.time(index));
      lists.set(missing, await things.catch(() => [])); // "Correct" still works, and reports the error
      const unused = [...lists.keys()].filter(other => other !== this.#shotKey);
      for (const old of unused.slice(0, -KEPT)) lists.delete(old);
    }
    this.asking = false;
    this.draw();
  }

  async #ofFrame(id, preview, index) {
    const things = await getThings(id, preview.time(index)), image = await frameImage(preview, index);
    return things.map(thing => withImage(thing, image));
  }

  async #ofShot(id, preview, time) {
    return Promise.all((await getShotThings(id, time)).map(async found => {
      const thing = withImage(found, await frameImage(preview, preview.indexAt(found.time)));
      thing.button = element('button', {
        ariaLabel: NAMES[thing.kind],
        ariaPressed: 'false',
        onclick: () => this.toggle(thing),
        onpointerenter: () => this.point(this.#thingAt(thing.point) ?? thing), // the paused frame may lack it
        onpointerleave: () => this.point(),
      }, this.#thumbnail(thing));
      return thing;
    }));
  }

  /** The darkened surroundings tell things of one color apart. */
  #thumbnail(thing) {
    const canvas = element('canvas', { width: SIDE, height: SIDE }), context = canvas.getContext('2d');
    const [[left, right], [top, bottom]] = [0, 1].map(axis => thing.outline.flat().map(point => point[axis]))
      .map(values => [Math.min(...values), Math.max(...values)]);
    const side = CONTEXT * Math.max(right - left, bottom - top);
    context.scale(SIDE / side, SIDE / side);
    context.translate((side - left - right) / 2, (side - top - bottom) / 2);
    context.globalAlpha = 0.3;
    context.drawImage(thing.image, 0, 0, this.editor.job.width, this.editor.job.height);
    context.globalAlpha = 1;
    this.#fill(context, thing);
    return canvas;
  }

  /** Draws the pixels of a thing into a context whose units are pixels of the frame. */
  #fill(context, { path, image }) {
    const { width, height } = this.editor.job;
    context.clip(path, 'evenodd');
    context.drawImage(image, 0, 0, width, height);
  }
}
