// What the page has only in `gsanet app`: Quit, the space of the stored work, and the clips of other browsers.

import { deleteClip, getApp, quitApp, wait } from './api.js';
import { $, element, notice } from './page.js';
import { change, clip, clipOfJob, remember, stepOf } from './store.js';

const POLL = 5; // seconds between two requests. They tell the app that a page is open.

/** Does nothing on a page of `gsanet serve`. */
export async function connectDesktop(files) {
  const status = await getApp().catch(() => null);
  if (!status) return;
  for (const { key, name, jobs } of status.clips) {
    const unknown = jobs.filter(id => !clipOfJob(id));
    if (!unknown.length) continue;
    const steps = [...clip(key)?.steps ?? [], ...unknown.map(stepOf)];
    if (!clip(key)) remember({ id: key, name });
    change(key, { steps, at: steps.length - 1 });
  }
  files.onDelete = key => deleteClip(key).then(getApp).then(showSpace).catch(() => {});
  $('place').textContent = 'computer';
  if (status.free_weights) {
    Object.assign($('commercial'), { checked: true, disabled: true });
    $('license').textContent = 'gsanet was started with the model free, which allows commercial use.';
  }
  $('quit').hidden = false;
  $('quit').onclick = () => quit().catch(error => notice('server', error.message));
  showSpace(status);
  poll();
}

async function poll() {
  for (;;) {
    await wait(POLL);
    await getApp().then(showSpace, () => {});
  }
}

function showSpace({ bytes, folder }) {
  const size = bytes < 1e9 ? `${Math.ceil(bytes / 1e6)} MB` : `${(bytes / 1e9).toFixed(1)} GB`;
  Object.assign($('space'), { textContent: `They take ${size}, and stay until you delete them.`, title: folder, hidden: false });
}

async function quit() {
  if ((await getApp()).busy && !confirm('A clip is not finished. It starts again when you open gsanet. Quit now?')) return;
  await quitApp();
  $('home').click(); // stops the player
  document.body.classList.add('ended');
  document.body.append(element('p', { id: 'ended', role: 'status', textContent: 'gsanet has ended, and keeps your work. You can close this tab.' }));
}
