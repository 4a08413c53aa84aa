import type { ConsoleState } from '../console-state.ts';
import { focus, isNarrow } from './rendering.ts';
import { viewAddress } from './url-fragment.ts';

/** Handles keyboard shortcuts of the page. The grids and lists handle other keys themselves. */
export function handleKeys(event: KeyboardEvent, app: ConsoleState): void {
  if (event.defaultPrevented || event.altKey) return;
  if (app.dialog !== undefined) return;
  const at = event.target instanceof HTMLElement ? event.target : undefined;
  if (event.ctrlKey || event.metaKey) {
    if (!isTyping(at)) undoOnCtrlZ(event, app);
  } else if (event.key === '/' && !isTyping(at)) {
    event.preventDefault();
    focusSearch(app);
  } else if (event.key === 'Escape') closeInnermost(at, app);
  else if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
    if (moveInRows(at, event.key === 'ArrowDown' ? 1 : -1)) event.preventDefault();
  }
}

function undoOnCtrlZ(event: KeyboardEvent, { toast }: ConsoleState): void {
  const undo = toast.message?.undo;
  if (event.key.toLowerCase() !== 'z' || event.shiftKey || undo === undefined) return;
  event.preventDefault();
  undo();
}

function isTyping(at: HTMLElement | undefined): boolean {
  return (
    at?.matches('value-field, textarea, input:not([type="radio"], [type="checkbox"])') === true
  );
}

function focusSearch(app: ConsoleState): void {
  if (app.view !== 'locks' && app.view !== 'jobs' && app.view !== 'leases') {
    // On narrow screens, an open key hides the list.
    if (isNarrow()) app.closeKey();
    else app.go(app.keys.address);
  }
  focus('search');
  if (document.activeElement instanceof HTMLInputElement) document.activeElement.select();
}

/** Closes the innermost open element, but keeps unsaved input. */
function closeInnermost(at: HTMLElement | undefined, app: ConsoleState): void {
  const { open, creating, address } = app;
  const menu = document.querySelector('.menu[open]');
  if (menu !== null) {
    menu.removeAttribute('open');
    menu.querySelector('summary')?.focus();
  } else if (address.view !== 'keys') {
    if (address.name !== undefined) app.go({ ...address, name: undefined });
    else if (address.search !== '') app.go(viewAddress(address.view));
  } else if (at?.id === 'search') {
    if (address.search === '') at.blur();
    else app.go({ ...address, search: '' });
  } else if (open?.isAskingToDelete || (open?.draft !== undefined && !open.isDirty)) {
    open.cancel();
    focus('key-title');
  } else if (open?.draft !== undefined) open.remind();
  else if (open?.shownVersion !== undefined) open.showVersion(undefined);
  else if (open !== undefined || creating?.isDirty === false) {
    app.closeKey();
    focus('key-rows');
  }
}

/** Moves the focus to the previous or next row of the enclosing `data-rows` element. */
function moveInRows(at: HTMLElement | undefined, by: number): boolean {
  const rows = at?.closest('[data-rows]')?.querySelectorAll<HTMLElement>('[data-row]');
  if (at === undefined || rows === undefined) return false;
  const all = [...rows];
  const index = all.indexOf(at);
  if (index < 0) return false;
  all[Math.max(0, Math.min(all.length - 1, index + by))]?.focus();
  return true;
}
