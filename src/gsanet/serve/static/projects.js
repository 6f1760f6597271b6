// Keeps the clips of this browser equal to the projects that the app has on disk. The later version of a clip wins.

import { getProject, putProject } from './api.js';
import { notice } from './page.js';
import { clip, clipOfJob, remember, setClip, stepOf } from './store.js';

/** Writes a clip to disk. If the app does not answer, the next call of `synchronize` does that. */
export const save = key => putProject(clip(key)).then(() => notice('project'), ({ status, message }) => {
  if (status && status !== 404) notice('project', `The project cannot be saved: ${message}`);
});

/** `changed` has the time of each project on disk, by key. Returns the keys of the clips that were loaded. */
export async function synchronize(changed) {
  const loaded = [], own = key => clip(key)?.changed ?? 0;
  for (const [key, time] of Object.entries(changed)) {
    if (own(key) > time) await save(key);
    const project = own(key) < time && await getProject(key);
    if (project && own(key) < project.changed) {
      setClip(project);
      loaded.push(key);
    }
  }
  return loaded;
}

/** Gives a step to each job that has none, such as that of `gsanet app FILE`. */
export function addUnknownJobs(clips) {
  for (const { key, name, jobs } of clips) {
    const unknown = jobs.filter(id => !clipOfJob(id));
    if (!unknown.length) continue;
    const known = clip(key)?.steps ?? [], steps = [...known, ...unknown.map(id => ({ ...known.at(-1), ...stepOf(id) }))];
    setClip({ ...clip(key) ?? remember({ id: key, name }), steps, at: steps.length - 1 });
  }
}
