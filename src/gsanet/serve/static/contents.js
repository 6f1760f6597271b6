// The lines beside Download: all that the file will lack, its size, and its license.

import { $, causeOf, countUncorrected, pageText } from './page.js';

const NAMED_RUNS = 3; // of frames in one sentence
const SAME_COLOR = 24; // largest difference of a channel, from 0 to 255, at which a shape is hard to see
const TRANSPARENT = ['webm', 'webp', 'prores', 'gif', 'png'], SILENT = ['gif', 'webp']; // formats
const LICENSES = { true: 'Commercial use is allowed (MIT).', false: 'For non-commercial use only (CC BY-NC 4.0).' };

/** Such as "Frames 3, 14 to 27 are", from their sorted positions in a `source`. */
function nameFrames(positions, source) {
  const runs = [];
  for (const position of positions) {
    if (runs.at(-1)?.[1] === position - 1) runs.at(-1)[1] = position; else runs.push([position, position]);
  }
  if (runs.length > NAMED_RUNS) return `${positions.length} frames are`;
  const names = runs.map(run => [...new Set(run)].map(position => source.number(position)).join(' to ')).join(', ');
  return positions.length > 1 ? `Frames ${names} are` : `Frame ${names} is`;
}

/** The faults of the frames from a first to a last position, one sentence each. */
function faultsOfFrames({ job, preview, source, compositor: { removed } }, [first, last]) {
  const positions = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  const [start, end] = job.state === 'done' ? source.partOf(job.part) : [0, -1];
  const missing = positions.filter(position => position < start || position > end);
  const unfinished = countUncorrected(job, [first - start, last - start]);
  const empty = positions.filter(position => preview.frames[position - start]?.[4].every(id => removed.has(id)));
  return [
    missing.length && `${nameFrames(missing, source)} missing: not cut out yet.`,
    unfinished && `${unfinished} frame${unfinished > 1 ? 's are' : ' is'} not corrected yet.`,
    (missing.length || unfinished) && !$('continue').hidden && 'Click Continue first.',
    empty.length && (job.media === 'image' ? 'The image is empty.' : `${nameFrames(empty, source)} empty.`),
    ...job.not_repeated,
    ...job.damage.map(line => `The clip is ${withoutName(line, job)}.`),
  ];
}

const withoutName = (line, { name }) => pageText(line.slice(name.length + 2));

const sentence = text => `${text[0].toUpperCase()}${text.slice(1)}${/[.?]$/.test(text) ? '' : '.'}`;

/** Whether two colors such as #ffffff look the same. Other values are no colors. */
function isSameColor(...colors) {
  if (!colors.every(color => color?.startsWith('#'))) return false;
  const [first, second] = colors.map(color => color.match(/\w\w/g).map(digits => parseInt(digits, 16)));
  return first.every((channel, i) => Math.abs(channel - second[i]) <= SAME_COLOR);
}

/** What the kind of file or the background takes from the look, one sentence each. */
function faultsOfLook({ job, look, edits: { title } }, { options: { format, background, outline }, warnings = [] }) {
  const vanishes = name => `The ${name} has the color of the background, so it does not show. Choose another color.`;
  return [
    isSameColor(title.value?.color, background) && vanishes('title'),
    isSameColor(outline, background) && vanishes('outline'),
    look.followsTitle && TRANSPARENT.includes(format) && 'With a title, the file is opaque. For transparency, choose the background None.',
    ...warnings.map(line => sentence(withoutName(line, job))),
  ];
}

/** Such as "1280 × 720 pixels, transparent." */
function describe({ preview }, { options, isCutout, sizes = [] }) {
  if (!sizes.length) return '';
  const [width, height] = sizes.reduce((a, b) => (b[0] * b[1] > a[0] * a[1] ? b : a));
  const mayBeSmaller = options.max_megabytes || sizes.some(size => `${size}` !== `${[width, height]}`);
  const facts = [
    `${mayBeSmaller ? 'up to ' : ''}${width} × ${height} pixels`,
    isCutout && (options.background === 'transparent' ? 'transparent' : 'opaque'),
    preview.sound && SILENT.includes(options.format) && 'without sound',
  ];
  return sentence(facts.filter(Boolean).join(', '));
}

/** Screen readers would read the same text again. */
function setText(id, text) { if ($(id).textContent !== text) $(id).textContent = text; }

/**
 * Draws the lines for a `file` of the open clip: {part, options, isCutout, sizes, warnings}.
 * `part` has its first and last position. `options` are those of its export, and the last two come from its plan.
 */
export function drawContents(editor, file) {
  const { job } = editor, isShown = Boolean(file) && !$('downloads').hidden;
  $('contents').style.visibility = isShown ? '' : 'hidden'; // it keeps its height, so that nothing moves under the pointer
  if (!isShown) return;
  const hasMasks = job.state === 'done';
  const faults = job.error ? [sentence(causeOf(job))] : [...faultsOfFrames(editor, file.part), ...(file.isCutout ? faultsOfLook(editor, file) : [])];
  setText('faults', faults.filter(Boolean).join(' '));
  setText('file-facts', describe(editor, file));
  setText('file-license', hasMasks ? LICENSES[job.commercial_use] : '');
  $('again-commercial').hidden = !hasMasks || job.commercial_use;
}
