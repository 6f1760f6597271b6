// What the page has only in `gsanet app`: Quit, the projects on disk, and the space that they take.

import { isDone } from './actions.js';
import { deleteClip, getApp, getBackground, login, putBackground, putSettings, quitApp, submitCorrection, wait } from './api.js';
import { backgroundFiles } from './background_files.js';
import { $, element, notice } from './page.js';
import { addUnknownJobs, save, synchronize } from './projects.js';
import { askAboutPaidWork, pageSettings, takeSettings } from './settings.js';
import { changes, clip, settings } from './store.js';

const ENDED = 'gsanet has ended, and your work is kept. Start it again from its icon, or with the command "gsanet app". This page then continues.';

const POLL = 5; // seconds between two requests. They tell the app that a page is open.

/** Does nothing on a page of `gsanet serve`. */
export async function connectDesktop(files) {
  const status = await getApp().catch(() => null);
  if (!status) return;
  login.showsForm = false; // the next start of the app opens a tab, whose login this page then uses
  const saveSettings = () => putSettings(pageSettings()).catch(() => {});
  if (status.page_settings) takeSettings(status.page_settings);
  else if (settings().quality) saveSettings(); // the app has none yet, and takes those of this browser
  for (const id of ['quality', 'commercial']) $(id).addEventListener('input', saveSettings);
  changes.addEventListener('clip', ({ detail: key }) => save(key));
  Object.assign(backgroundFiles, { get: getBackground, put: putBackground });
  await synchronize(status.changed);
  const linked = location.hash.slice(1), isFromCommand = status.clips.some(({ key }) => key === linked) && !clip(linked);
  addUnknownJobs(status.clips);
  if (isFromCommand) askForClip(files.editor, linked);
  files.noAnswer = ENDED; // a browser may stop the timers of a hidden tab, and the app then ends
  files.onDelete = key => deleteClip(key).then(getApp).then(showSpace).catch(() => {});
  $('place').textContent = 'computer';
  $('quit').hidden = false;
  $('quit').onclick = () => quit(files).catch(error => notice('server', error.message));
  showSpace(status);
  poll(files.editor);
}

/** `gsanet app FILE` starts its clip before the page can ask about paid work. For such work, the clip then runs again. */
async function askForClip(editor, key) {
  const wasPaid = $('commercial').checked;
  await askAboutPaidWork();
  if (wasPaid || !$('commercial').checked || $('commercial').disabled) return;
  editor.actions.submit((id, removed) => submitCorrection(id, { commercial: true, removed }), { key, isReady: isDone });
}

async function poll(editor) {
  for (;;) {
    await wait(POLL);
    try {
      const status = await getApp();
      showSpace(status);
      notice('server');
      if ((await synchronize(status.changed)).includes(editor.history.key)) editor.showClip();
    } catch (error) {
      if (error.status === 0) notice('server', ENDED);
    }
  }
}

function showSpace({ bytes, folder }) {
  const size = bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
  Object.assign($('space'), { textContent: `They take ${size}, and stay until you delete them.`, title: folder, hidden: false });
}

async function quit(files) {
  const { actions, downloads } = files.editor;
  if (actions.areUnfinished && !confirm('Some of your changes have not started. Quitting cancels them. Quit now?')) return;
  if (downloads.running.size && !confirm('A download is not ready. Quitting cancels it. Quit now?')) return;
  await downloads.cancel();
  const { busy, changed } = await getApp();
  if (busy && !confirm('A clip is not finished. It continues when you open gsanet again. Quit now?')) return;
  await synchronize(changed);
  await files.removeDeleted(0);
  await quitApp();
  $('home').click(); // stops the player
  document.body.classList.add('ended');
  document.body.append(element('p', { id: 'ended', role: 'status', textContent: 'gsanet has ended, and keeps your work. You can close this tab.' }));
}
