// All frames of the uploaded clip. A position counts them from 0; an index counts only the frames of a preview.

import { serverUrl } from './api.js';
import { $ } from './page.js';

const TOLERANCE = 0.0005; // seconds, as on the server

export class Source {
  constructor({ times = [], end = null, first = 0, step = 1 } = {}) {
    Object.assign(this, { times, end, first, step });
  }

  /** Number of the frame at a position, as in warnings and in the names of masks. */
  number(position) { return this.first + this.step * position; }

  get length() { return this.times.length; }

  /** Position of the first frame at or after a time. Null is the end of the clip. */
  positionAt(time) {
    if (time === null) return this.length;
    let low = 0, high = this.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.times[middle] < time - TOLERANCE) low = middle + 1; else high = middle;
    }
    return low;
  }

  /** First and last position between two times. */
  partOf([start, end]) { return [this.positionAt(start), this.positionAt(end) - 1]; }

  /** The options `start` and `end` for a first and a last position. */
  optionsOf([first, last]) { return { start: this.times[first], end: this.times[last + 1] ?? this.end }; }

  /** Seconds from the first frame to a position, which may be the one after the last frame. */
  seconds(position) {
    const { times } = this, afterLast = 2 * times.at(-1) - (times.at(-2) ?? times.at(-1));
    return (times[position] ?? afterLast) - times[0];
  }
}

let wanted; // address of the frame to show

/** Covers the cut-out with a frame of the clip of a job. While one frame is loaded, only the last further one waits. */
export function showSourceFrame(id, time) {
  const image = $('source-image'), load = () => {
    if (wanted && image.complete && image.getAttribute('src') !== wanted) image.src = wanted;
  };
  wanted = serverUrl(`/v1/jobs/${id}/source/frame?time=${time}`);
  image.onload = image.onerror = ({ type }) => {
    image.hidden = type === 'error';
    load();
  };
  load();
  $('source').hidden = false;
}

export function hideSourceFrame() {
  wanted = undefined;
  $('source').hidden = true;
  $('source-image').removeAttribute('src');
}
