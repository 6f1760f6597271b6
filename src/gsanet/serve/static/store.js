// What the browser keeps: the clips of this person with their history, and the settings of the page. All tabs share them.

const CLIP = 'gsanet.clip.'; // and the ID of its first job. A common list would lose clips of tabs that write at the same time.
const SETTINGS = 'gsanet.settings';

const parsed = new Map(); // key -> [text, value]. The history is read for each frame that is drawn.

function read(key, otherwise) {
  const text = localStorage[key];
  try {
    if (parsed.get(key)?.[0] !== text) parsed.set(key, [text, JSON.parse(text)]);
    return parsed.get(key)[1] ?? otherwise;
  } catch {
    return otherwise;
  }
}

/**
 * A clip is {key, name, steps, at, part, edge}. `steps[at]` is what the editor shows; Undo and Redo change `at`.
 * A step is {id, removed, clicks, replaces, edits}: a job, the IDs of its removed objects, the clicks that are not applied yet,
 * whether these show another object, and the values of edits.js. A click is {time, x, y, adds}, with x and y from 0 to 1.
 */
export const clip = key => read(CLIP + key);

/** All clips, newest first. */
export const clips = () => Object.keys(localStorage).filter(key => key.startsWith(CLIP)).map(key => read(key)).filter(Boolean)
  .sort((a, b) => b.order - a.order);

export const clipOfJob = id => clips().find(({ key, steps }) => key === id || steps.some(step => step.id === id));

/** The step that shows a job as it is. */
export const stepOf = id => ({ id, removed: [], clicks: [], replaces: false });

/** Adds a clip with its first job. */
export function remember({ id, name }) {
  localStorage[CLIP + id] = JSON.stringify({ key: id, name, order: Date.now(), steps: [stepOf(id)], at: 0 });
  return clip(id);
}

export const forget = key => localStorage.removeItem(CLIP + key);

/** Changes a clip, unless it was deleted. */
export function change(key, values) {
  if (clip(key)) localStorage[CLIP + key] = JSON.stringify({ ...clip(key), ...values });
}

export const settings = () => read(SETTINGS, {});
export const store = values => { localStorage[SETTINGS] = JSON.stringify(values); };
