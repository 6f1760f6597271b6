// The clips of this person with their history, and the settings of the page. All tabs of a browser share them.
// In the app, they are the working copy of the projects on disk (projects.js).

import { FORMAT, migrateClip } from './migrations.js';

const CLIP = 'gsanet.clip.'; // and the ID of its first job. A common list would lose clips of tabs that write at the same time.
const SETTINGS = 'gsanet.settings', ROOT = 'gsanet.root';

const parsed = new Map(); // key -> [stored text, value]. The history is read for each frame that is drawn.

/** Sends "clip" with the key as its `detail` after each change by the person. */
export const changes = new EventTarget();

function read(key, otherwise) {
  const text = localStorage[key];
  try {
    if (parsed.get(key)?.[0] !== text) parsed.set(key, [text, JSON.parse(text)]);
    return parsed.get(key)[1] ?? otherwise;
  } catch {
    return otherwise;
  }
}

function write(key, value) {
  try {
    localStorage[key] = JSON.stringify(value);
  } catch { // the storage is full: this tab keeps the value
    parsed.set(key, [localStorage[key], value]);
  }
}

/** The path below which the newest login holds. Pages of an earlier start of the server continue with it. */
export const serverRoot = () => read(ROOT, '/');
export const setServerRoot = path => write(ROOT, path);

/**
 * A clip is {format, key, name, order, changed, steps, at, replaced, edge, look, deleted}. `steps[at]` is what the editor shows; Undo and Redo
 * change `at`. `order`, `changed` and `deleted` are times in milliseconds. `replaced` has the IDs of its jobs without a step.
 * A step is {id, part, removed, clicks, replaces, edits}: a job, the first and the last chosen frame of the source, the IDs of
 * the removed objects, the clicks and strokes that are not applied yet, whether these show another object, and the values of edits.js.
 * If its job has replaced a shorter one, `shorter` is the ID of that one.
 * Without a `part`, it may have `partOfJob`, whose frames count from the first one of its job. There, null is the last frame.
 * A click is {time, x, y, adds}, with x and y from 0 to 1. A stroke is {time, points, width, adds}, in pixels of the frame.
 */
export const clip = key => read(CLIP + key);

/** All clips, newest first. */
export const clips = () => [...new Set([...Object.keys(localStorage), ...parsed.keys()])]
  .filter(key => key.startsWith(CLIP)).map(key => read(key)).filter(Boolean).sort((a, b) => b.order - a.order);

export const currentStep = key => clip(key)?.steps[clip(key).at];

export const jobsOf = ({ steps, replaced = [] }) => [...new Set([...steps.map(({ id }) => id), ...replaced])];

export const clipOfJob = id => clips().find(own => own.key === id || jobsOf(own).includes(id));

/** The step that shows a job as it is. */
export const stepOf = id => ({ id, shorter: undefined, removed: [], clicks: [], replaces: false });

/** Stores a whole clip. It counts as no change. */
export const setClip = value => write(CLIP + value.key, value);

/** Adds a clip with its first job. */
export function remember({ id, name }) {
  setClip({ format: FORMAT, key: id, name, order: Date.now(), changed: 0, steps: [stepOf(id)], at: 0 });
  return clip(id);
}

export function forget(key) {
  localStorage.removeItem(CLIP + key);
  parsed.delete(CLIP + key);
}

/** Changes a clip, unless it was deleted. */
export function change(key, values) {
  if (!clip(key)) return;
  setClip({ ...clip(key), ...values, changed: Math.max(Date.now(), clip(key).changed + 1) });
  changes.dispatchEvent(new CustomEvent('clip', { detail: key }));
}

export const settings = () => read(SETTINGS, {});

export const changeSettings = values => write(SETTINGS, { ...settings(), ...values });

for (const stored of clips().filter(({ format }) => format !== FORMAT)) setClip(migrateClip(stored, settings()));
