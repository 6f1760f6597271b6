// A title behind the subject. One function draws it for the canvas and for downloads.

import { $, element } from './page.js';

/** IDs of its tools. Their values are part of the edits of a step. */
export const TITLE_TOOLS = ['title-text', 'title-size', 'title-x', 'title-y', 'title-color'];

const EM = 200; // pixels of the font before scaling. With one size, letters have the same places at every resolution.
const MAX_WIDTH = 0.96; // of the result; a longer title gets smaller
const MAX_PIXELS = 4096 * 4096; // of a canvas on iOS

function textContext(width, height) {
  const context = element('canvas', { width, height }).getContext('2d');
  return Object.assign(context, { font: `900 ${EM}px system-ui, sans-serif`, textAlign: 'center', textBaseline: 'middle' });
}

/** Width and height of the text in pixels, in a result of this size. */
function textSize({ text, size }, width, height) {
  const ems = textContext(1, 1).measureText(text).width / EM;
  const fontSize = Math.min(size * Math.min(width, height), MAX_WIDTH * width / ems);
  return [ems * fontSize, fontSize];
}

/** A transparent canvas with a title, as `Title.value` describes it. */
export function drawTitle(title, width, height) {
  const context = textContext(width, height), [, fontSize] = textSize(title, width, height);
  context.translate(title.center[0] * width, title.center[1] * height);
  context.scale(fontSize / EM, fontSize / EM);
  context.fillStyle = title.color;
  context.fillText(title.text, 0, 0);
  return context.canvas;
}

/** A title as a PNG file with a `ratio` of width to height, and at most this many `pixels`. */
export function titleFile(title, ratio, pixels) {
  const height = Math.sqrt(Math.min(pixels, MAX_PIXELS) / ratio);
  const size = [height * ratio, height].map(side => Math.floor(side + 1e-6));
  return new Promise((done, fail) => {
    drawTitle(title, ...size).toBlob(file => (file ? done(file) : fail(new Error('This browser cannot draw the title.'))));
  });
}

export class Title {
  /** `onMove()` shows the new values of the tools. */
  constructor(onMove) {
    this.onMove = onMove;
  }

  /** The title; undefined without a text. `center` is in fractions of the result, and `size` is a fraction of its short side. */
  get value() {
    const text = $('title-text').value.trim(), fraction = id => $(id).value / 100;
    if (!text) return undefined;
    return { text, size: fraction('title-size'), center: [fraction('title-x'), fraction('title-y')], color: $('title-color').value };
  }

  /** Whether the box around the text contains a place, in fractions of the canvas. */
  contains(place) {
    const { value } = this, sides = [$('canvas').width, $('canvas').height];
    if (!value) return false;
    return textSize(value, ...sides).every((pixels, axis) => Math.abs(place[axis] - value.center[axis]) * sides[axis] < pixels / 2);
  }

  moveTo(center) {
    [$('title-x').value, $('title-y').value] = center.map(part => 100 * part); // the sliders limit and round it
    this.onMove();
  }
}
