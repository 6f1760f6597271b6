// Converts the clips that pages of earlier releases have stored in this browser. No other script knows an old format.
// gsanet/migrations/project.py does the same for the projects on disk.

export const FORMAT = 2; // format 1 has no number

/** A stored clip in the current format. `settings` are those of the page. */
export function migrateClip(stored, settings) {
  if (stored.format) return stored;
  const { part: partOfJob, edits, ...clip } = stored; // these counted in all steps without their own
  const steps = clip.steps.map(step => ({ partOfJob, edits, ...step }));
  if (clip.changed !== undefined) return { ...clip, format: FORMAT, steps };
  // Releases up to ec5dfeec had one look for all clips, in the settings. Their clips count as older than any change.
  const { background, color, tint, 'tint-color': tintColor } = settings;
  return { ...clip, format: FORMAT, steps, look: { background, color, tint, 'tint-color': tintColor }, changed: 1 };
}
