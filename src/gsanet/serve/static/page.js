// Small helpers for the elements of the page. Text is always set as text, never as HTML.

export const $ = id => document.getElementById(id);

export function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

/** Place of an event in its element, from 0 to 1 in both directions. */
export const placeOf = ({ offsetX, offsetY, target }) => [offsetX / target.clientWidth, offsetY / target.clientHeight];

/** Whether videos may start by themselves. The system has a setting for people whom motion disturbs. */
export const mayAutoplay = () => !matchMedia('(prefers-reduced-motion: reduce)').matches;

const notices = new Map();

/** The messages of the server whose advice is for commands and programs, each with the text for the page. */
const PAGE_TEXTS = [
  [/no object found in any frame.*/, 'no object was found. Click "Cut out something else", and then what you want'],
  [/(no backdrop of the color \S+ found).*/, '$1: pick another color, or set Backdrop to Automatic'],
  [/(its frame rate varies.*):.*/, '$1: "Instagram, TikTok: MP4" has one'],
  [/choose a part with the options start and end/, 'choose a shorter part with the handles'],
  [/(for commercial use), upload it again/, '$1, click "Run again for commercial use"'],
  [/per_object/, '"One file per object"'],
  [/(: |; |, | \()[^:;(]*--[a-z][^:;]*$/, ''],
];

/** A message of the server. It names only controls of the page. */
export const pageText = message => PAGE_TEXTS.reduce((text, [pattern, own]) => text.replace(pattern, own), message);

/** The warnings of a job as sentences, without some `known` ones. The name of a file is no part of their advice. */
export const warningsOf = ({ name, warnings }, known) => warnings.filter(line => !known.includes(line))
  .map(line => (line.startsWith(name) ? `${name}${pageText(line.slice(name.length))}.` : `${pageText(line)}.`)).join(' ');

/** Why a job has failed, without the name of its file. */
export const causeOf = ({ name, error }) => pageText(error.replace(`${name}: `, '').replaceAll(name, 'the file'));

/** Shows one message for each topic, until it is closed or the topic gets another text. */
export function notice(topic, text = '') {
  const shown = notices.get(topic);
  if ((shown?.text ?? '') === text) return; // screen readers would read it again, and a closed message would return
  shown?.row.remove();
  notices.delete(topic);
  if (!text) return;
  const close = element('button', { textContent: '×', ariaLabel: 'Close message' });
  const row = element('div', { className: 'notice' }, element('p', { textContent: text }), close);
  close.onclick = () => row.remove();
  notices.set(topic, { text, row });
  $('notices').append(row);
}

/** Removes the messages about earlier files and actions. */
export const clearNotices = () => { for (const topic of notices.keys()) if (topic !== 'server') notice(topic); };

export function duration(seconds) {
  if (seconds < 60) return `${Math.max(1, Math.round(seconds))} s`;
  if (seconds < 3600) return `${Math.round(seconds / 60)} min`;
  return `${(seconds / 3600).toFixed(1)} h`;
}

export function clock(seconds) {
  const minutes = Math.floor(seconds / 60);
  return `${minutes}:${(seconds - 60 * minutes).toFixed(2).padStart(5, '0')}`;
}

export const isOver = job => !['waiting', 'running'].includes(job.state);

/** Whether a job is cutting out new frames. Its part may change meanwhile. */
export const addsFrames = job => Boolean(job?.can_stop) && !job.applies_corrections;

/** Number of frames from a first to a last index that a correction of the job has not finished. */
export const countUncorrected = (job, [first, last] = [0, Infinity]) => job.uncorrected
  .reduce((sum, [from, to]) => sum + Math.max(0, Math.min(to, last) - Math.max(from, first) + 1), 0);

export function progressText({ state, waiting_before: before, starts_in: startsIn, progress, applies_corrections: corrects }) {
  if (state === 'waiting') {
    const jobs = before ? `Waiting for ${before} other job${before > 1 ? 's' : ''}` : 'Next in the queue';
    return startsIn ? `${jobs}, starts in about ${duration(startsIn)}` : jobs;
  }
  const { frames, total, seconds_left: left } = progress;
  if (!frames) return corrects ? 'Following your corrections through the clip' : 'Cutting out the object';
  const rest = left === null ? '' : `, ${duration(left)} left`;
  return total ? `Frame ${frames} of ${total}${rest}` : `Frame ${frames}`;
}
