/** Scrolls the key table, whose rows are drawn and measured only as they come into view. */
import { drawNow } from '../page/rendering.ts';
import type { KeyBrowser } from './key-browser.ts';

/** Draws the rows at the table's new scroll position. */
export function followScroll(keys: KeyBrowser, table: HTMLElement): void {
  const { layout } = keys;
  keys.scrollTop = table.scrollTop;
  measureRows(keys, table);
  const first = layout.indexAt(keys.scrollTop);
  const expectedTop = layout.topOf(first);
  drawNow();
  measureRows(keys, table);
  // Keep the visible rows in place if the new ones above them are taller than assumed.
  const shift = layout.topOf(first) - expectedTop;
  if (Math.abs(shift) < 1) return;
  keys.scrollTop += shift;
  drawNow();
}

/** Moves the keyboard selection to a row and scrolls it into view. */
export function selectRow(keys: KeyBrowser, table: HTMLElement, at: number): void {
  const { layout } = keys;
  keys.active = Math.max(0, Math.min(keys.listing.rows.length - 1, at));
  const viewHeight = table.clientHeight - (table.firstElementChild?.clientHeight ?? 0);
  // The first pass draws the row, and the second corrects the position with the real heights.
  for (let pass = 0; pass < 2; pass++) {
    measureRows(keys, table);
    const [top, bottom] = [layout.topOf(keys.active), layout.topOf(keys.active + 1)];
    keys.scrollTop = Math.max(0, Math.min(top, Math.max(keys.scrollTop, bottom - viewHeight)));
    drawNow();
  }
}

/** Returns how many rows Page Up and Page Down move: those in view, with some overlap. */
export function rowsPerPage(keys: KeyBrowser, table: HTMLElement): number {
  const { layout, scrollTop } = keys;
  measureRows(keys, table);
  return Math.max(
    1,
    layout.indexAt(scrollTop + table.clientHeight) - layout.indexAt(scrollTop) - 2,
  );
}

function measureRows({ layout }: KeyBrowser, table: HTMLElement): void {
  for (const row of table.querySelectorAll<HTMLElement>('[data-index]'))
    layout.setHeight(Number(row.dataset.index), row.getBoundingClientRect().height);
}
