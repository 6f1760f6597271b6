// The settings for new clips. The next visit begins with them. The page asks about paid work until it has an answer.

import { getModel } from './api.js';
import { $ } from './page.js';
import { changeSettings, settings } from './store.js';

/** As options of a job. */
export const newClipOptions = () => ({ quality: $('quality').value, commercial: $('commercial').checked });

/** As they are stored. */
export const pageSettings = () => ({ ...newClipOptions(), answered: Boolean(settings().answered) });

export function takeSettings({ quality = 'balanced', commercial = false, answered = false }) {
  $('quality').value = quality;
  if (!$('commercial').disabled) $('commercial').checked = commercial;
  if (answered || commercial) changeSettings({ answered: true });
}

const modelIsKnown = getModel().then(({ commercial_use: isFree }) => {
  if (!isFree) return;
  Object.assign($('commercial'), { checked: true, disabled: true });
  $('license').textContent = 'gsanet was started with the model free, which allows commercial use.';
}, () => {}); // the person's answer then decides

/** Resolves when the switch for commercial use has the answer of the person, or when they close the question. */
export async function askAboutPaidWork() {
  await modelIsKnown;
  if (settings().answered || $('commercial').disabled) return;
  const dialog = $('paid-work');
  if (!dialog.open) dialog.showModal();
  await new Promise(done => dialog.addEventListener('close', done, { once: true }));
}

takeSettings(settings());
$('quality').addEventListener('input', () => changeSettings(newClipOptions()));
$('commercial').addEventListener('input', () => changeSettings({ ...newClipOptions(), answered: true }));
for (const button of $('paid-work').querySelectorAll('button')) {
  button.onclick = () => {
    $('commercial').checked = button.value === 'yes';
    $('commercial').dispatchEvent(new Event('input'));
    $('paid-work').close();
  };
}
