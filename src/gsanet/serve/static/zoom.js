// Zoom and pan of the frame during a correction. A position is in pixels of the window, and a place in fractions of the frame.

import { bindKeys } from './keys.js';
import { $ } from './page.js';

const MAX_ZOOM = 16;
const STEP = 1.5; // factor of a key or a button, and the largest one of a wheel event
const WHEEL = 400, PINCH = 100; // pixels of scrolling that zoom by a factor of e

export const clamp = (value, low, high) => Math.max(low, Math.min(high, value));

/** The place at a position. Outside the frame, it is below 0 or above 1. */
export function placeAt([x, y]) {
  const { left, top, width, height } = $('frame').getBoundingClientRect();
  return [(x - left) / width, (y - top) / height];
}

export class Zoom {
  /** `onChange()` is called after the frame has moved. */
  constructor(isActive, onChange) {
    this.onChange = onChange;
    this.factor = 1; // the whole frame fits into the view
    const zoomIn = () => this.transform(STEP), zoomOut = () => this.transform(1 / STEP), fit = () => this.fit();
    $('zoom-in').onclick = zoomIn;
    $('zoom-out').onclick = zoomOut;
    $('zoom-fit').onclick = fit;
    bindKeys(isActive, { '+': zoomIn, '=': zoomIn, '-': zoomOut, 0: fit });
    $('view').addEventListener('wheel', event => { if (isActive()) this.#wheel(event); }, { passive: false });
  }

  fit() { this.#show(1, [0.5, 0.5]); }

  /** Zooms `by` a factor, and moves the place at the position `from` to the position `to`. The frame stays in view. */
  transform(by, from = viewCenter(), to = from) {
    const frame = $('frame').getBoundingClientRect();
    const factor = clamp(this.factor * by, 1, MAX_ZOOM), place = placeAt(from), middle = viewCenter();
    const margin = 0.5 / factor; // the frame always covers the area that it has without zoom
    const center = ['width', 'height'].map((side, axis) => {
      const length = frame[side] * factor / this.factor;
      return clamp(place[axis] + (middle[axis] - to[axis]) / length, margin, 1 - margin);
    });
    this.#show(factor, center);
  }

  /** Browsers report a pinch on a touchpad as the wheel with Ctrl. */
  #wheel(event) {
    event.preventDefault();
    const by = Math.exp(-event.deltaY / (event.ctrlKey ? PINCH : WHEEL));
    this.transform(clamp(by, 1 / STEP, STEP), [event.clientX, event.clientY]);
  }

  /** Shows the place `center` in the middle of the view. */
  #show(factor, center) {
    this.factor = factor;
    $('view').style.setProperty('--zoom', factor);
    $('view').style.setProperty('--pan', center.map(part => `${-100 * part}%`).join(' '));
    this.onChange();
  }
}

function viewCenter() {
  const { left, top, width, height } = $('view').getBoundingClientRect();
  return [left + width / 2, top + height / 2];
}
