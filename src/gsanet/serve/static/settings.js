// The settings for new clips. The next visit begins with them.

import { $ } from './page.js';
import { changeSettings, settings } from './store.js';

/** As options of a job. */
export const newClipOptions = () => ({ quality: $('quality').value, commercial: $('commercial').checked });

export function showSettings({ quality = 'balanced', commercial = false }) {
  $('quality').value = quality;
  $('commercial').checked = commercial;
}

showSettings(settings());
for (const id of ['quality', 'commercial']) $(id).addEventListener('input', () => changeSettings(newClipOptions()));
