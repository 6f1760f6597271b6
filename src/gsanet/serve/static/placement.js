// Size and place of the subject: a drag moves it, and a pinch or a handle scales it. A drag also moves the title.
// Places are fractions of the canvas.

import { $ } from './page.js';

const DRAG = 5; // pixels from which a movement is no click
const ORIGIN = [0.5, 1]; // the option `scale` leaves this place where it is
const WHEEL_END = 300; // milliseconds without an event that end a pinch on a touchpad

const distance = (a, b) => Math.hypot(a[0] - b[0], a[1] - b[1]);
const middle = points => [0, 1].map(axis => points.reduce((sum, point) => sum + point[axis], 0) / points.length);
const clamp = part => Math.max(0, Math.min(1, part));

/** The place of a point in pixels of the window. */
function canvasPlace([x, y]) {
  const { left, top, width, height } = $('canvas').getBoundingClientRect();
  return [(x - left) / width, (y - top) / height];
}

export class Placement {
  constructor(editor) {
    this.editor = editor;
    this.pointers = new Map(); // ID -> its place in pixels of the window
    for (const target of [$('canvas'), $('handles')]) {
      target.addEventListener('pointerdown', event => this.#press(event));
      target.addEventListener('pointermove', event => this.#drag(event));
      target.addEventListener('lostpointercapture', event => this.#release(event));
    }
    $('frame').addEventListener('wheel', event => this.#wheel(event), { passive: false });
    $('frame').addEventListener('click', event => { // the end of a drag
      if (this.moved && event.target === $('canvas')) event.stopPropagation();
    }, true);
  }

  /** Draws the handles around the subject of a paused frame. */
  draw() {
    const { corrections, job, player } = this.editor, isStill = !player.playing || job?.media === 'image';
    const box = job && isStill && !corrections.active && !$('compare').checked && this.#box;
    $('handles').hidden = !box;
    if (box) $('handles').style.inset = [box[1], 1 - box[2], 1 - box[3], box[0]].map(part => `${100 * part}%`).join(' ');
  }

  /** Left, top, right and bottom of the visible part of the subject; undefined if there is none. */
  get #box() {
    const { compositor, job, player: { index }, preview } = this.editor;
    if (!compositor.shown) return undefined;
    const boxes = (preview.boxes[index] ?? []).filter((_, i) => !compositor.removed.has(preview.frames[index][4][i]));
    const { crop } = compositor, onCanvas = (pixels, axis) => clamp((pixels / [job.width, job.height][axis] - crop[axis]) / crop[axis + 2]);
    const low = [0, 1].map(axis => onCanvas(Math.min(...boxes.map(box => box[axis])), axis));
    const high = [0, 1].map(axis => onCanvas(Math.max(...boxes.map(box => box[axis] + box[axis + 2])), axis));
    return low[0] < high[0] && low[1] < high[1] ? [...low, ...high] : undefined;
  }

  #press({ button, pointerId, clientX, clientY, target }) {
    if (button) return;
    if (!this.pointers.size) this.moved = false;
    this.pointers.set(pointerId, [clientX, clientY]);
    target.setPointerCapture(pointerId);
    const corner = [...$('handles').children].indexOf(target), { left, top, right, bottom } = $('handles').getBoundingClientRect();
    // A handle is a pinch whose other finger rests on the opposite corner.
    this.#begin(corner < 0 || this.pointers.size > 1 ? undefined : [corner % 2 ? left : right, corner > 1 ? top : bottom]);
    const takesTitle = corner < 0 && this.pointers.size === 1 && this.#showsTitle(canvasPlace([clientX, clientY]));
    if (takesTitle) this.gesture.titleCenter = this.editor.edits.title.value.center;
  }

  /** Whether the title is at a place, and the subject does not cover it there. */
  #showsTitle(place) {
    const { compositor, corrections, edits } = this.editor;
    if (corrections.active || !edits.title.contains(place)) return false;
    const id = compositor.objectAt(...place), isObject = id > 0 && !compositor.removed.has(id);
    return edits.options.invert ? isObject : !isObject;
  }

  /** Begins a gesture with the pointers as they are now. `anchor` is a place that stays. */
  #begin(anchor) {
    const { scale, move } = this.editor.edits.options;
    this.gesture = { scale, move, anchor, points: [...this.pointers.values()] };
  }

  #drag({ pointerId, clientX, clientY }) {
    if (!this.pointers.has(pointerId)) return;
    this.pointers.set(pointerId, [clientX, clientY]);
    const { anchor, titleCenter, points: before } = this.gesture, now = [...this.pointers.values()];
    this.moved ||= now.some((point, i) => distance(point, before[i]) > DRAG);
    if (!this.moved) return;
    if (titleCenter) {
      const [start, end] = [before[0], now[0]].map(canvasPlace);
      this.editor.edits.title.moveTo(titleCenter.map((part, axis) => part + end[axis] - start[axis]));
      return;
    }
    const span = ([first, second = anchor]) => (second ? Math.max(1, distance(first, second)) : 1);
    this.#transform(span(now) / span(before), anchor ?? middle(before), anchor ?? middle(now));
  }

  #release({ pointerId }) {
    if (!this.pointers.delete(pointerId)) return;
    if (this.pointers.size) this.#begin(); else this.editor.edits.commit();
  }

  /** Browsers report a pinch on a touchpad as the wheel with Ctrl. */
  #wheel(event) {
    if (!event.ctrlKey || this.editor.corrections.active || this.pointers.size) return;
    event.preventDefault();
    if (!this.zoom) this.#begin();
    clearTimeout(this.zoom?.end);
    const factor = (this.zoom?.factor ?? 1) * Math.exp(-Math.max(-10, Math.min(10, event.deltaY)) / 100);
    const end = setTimeout(() => {
      this.zoom = null;
      this.editor.edits.commit();
    }, WHEEL_END);
    this.zoom = { factor, end };
    this.#transform(factor, [event.clientX, event.clientY], [event.clientX, event.clientY]);
  }

  /** Scales the subject of the gesture's start by a factor, and moves its point at `from` to `to`, in pixels of the window. */
  #transform(factor, from, to) {
    const { scale, move } = this.gesture, [start, end] = [from, to].map(canvasPlace);
    const moveFor = newScale => ORIGIN.map((origin, i) => end[i] + newScale / scale * (origin + move[i] - start[i]) - origin);
    this.editor.edits.place(scale * factor, moveFor);
  }
}
