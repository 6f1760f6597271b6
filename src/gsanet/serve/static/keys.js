// Keyboard shortcuts.

const TEXT_FIELDS = 'textarea, select, input:not([type=range], [type=checkbox], [type=radio], [type=color])';

/** Whether a key event belongs to a text field or to the browser. Many keyboards need AltGr for [ and ]. */
export function isReserved(event) {
  const isCommand = event.metaKey || (event.ctrlKey && !event.getModifierState('AltGraph'));
  return isCommand || Boolean(event.target.closest(TEXT_FIELDS));
}

/** Runs the `actions` while `isActive()`. Their names are those of the keys, in lower case. */
export function bindKeys(isActive, actions) {
  addEventListener('keydown', event => {
    const action = actions[event.key?.toLowerCase()];
    if (!action || !isActive() || isReserved(event)) return;
    event.preventDefault();
    action();
  });
}
