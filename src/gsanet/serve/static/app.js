// Entry point: connects the parts of the page.

import { connectDesktop } from './desktop.js';
import { Editor } from './editor.js';
import { Files, SAMPLE } from './files.js';
import { $, clearNotices, mayAutoplay } from './page.js';

const files = new Files();
files.editor = new Editor(files);

const open = list => files.add([...list]);

for (const id of ['open', 'choose']) $(id).onclick = () => $('files').click();
$('files').onchange = event => {
  open(event.target.files);
  event.target.value = '';
};
$('sample').onclick = () => {
  clearNotices();
  files.open(SAMPLE);
};
$('home').onclick = () => files.close();
$('cancel').onclick = () => files.cancel();
addEventListener('click', event => { // the second click of a double click would delete what the first one has opened
  if (event.detail > 1 && event.target.closest('#cancel, #jobs')) event.stopPropagation();
}, true);

const dragging = now => document.body.classList.toggle('dragging', now);
const isOnBackgrounds = ({ target }) => Boolean(target.closest?.('#backgrounds'));
addEventListener('dragenter', event => {
  dragging(event.dataTransfer.types.includes('Files'));
  $('drop').textContent = isOnBackgrounds(event) ? 'Drop to use as background' : 'Drop to cut out';
});
addEventListener('dragleave', event => { if (!event.relatedTarget) dragging(false); }); // it has left the window
addEventListener('dragover', event => event.preventDefault());
addEventListener('drop', event => {
  const dropped = event.dataTransfer.files;
  event.preventDefault();
  dragging(false);
  if (isOnBackgrounds(event) && dropped.length) files.editor.look.choose(dropped[0]); else open(dropped);
});
addEventListener('paste', event => { if (event.clipboardData.files.length) open(event.clipboardData.files); });

if (mayAutoplay()) $('demo').play().catch(() => {}); // it may also be hidden by now
connectDesktop(files).then(() => files.restore());
