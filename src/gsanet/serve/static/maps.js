// "How it works": optical flow and slot maps of the frame that is shown.

import { finished, serverUrl, submitExport } from './api.js';
import { $, element } from './page.js';

const CAPTIONS = {
  flow: 'Optical flow',
  coarse_fg_rgb: 'Image, object slot, coarse',
  fine_fg_rgb: 'Image, object slot, fine',
  fine_not_bg_rgb: 'Image, not background',
  coarse_fg_flow: 'Flow, object slot, coarse',
  fine_fg_flow: 'Flow, object slot, fine',
  fine_not_bg_flow: 'Flow, not background',
};

/** Asks the server for the maps of the frame at `time`. */
export async function showMaps(id, time) {
  const status = $('maps-status');
  $('maps-update').disabled = true;
  status.textContent = 'Running the network on this frame.';
  try {
    const job = await finished(await submitExport(id, { format: 'maps', start: time }));
    const urls = new Map(job.results.map(({ name, url }) => [name.split('.')[0], serverUrl(url)]));
    const figures = Object.entries(CAPTIONS).filter(([name]) => urls.has(name)).map(([name, caption]) =>
      element('figure', {}, element('img', { src: urls.get(name), alt: caption }), element('figcaption', { textContent: caption })));
    $('maps-images').replaceChildren(...figures);
    status.textContent = '';
  } catch (error) {
    status.textContent = error.message;
  }
  $('maps-update').disabled = false;
}
