const repeatMs = 500;
const repeatPixels = 8;
const toggles = '[aria-expanded], [role="switch"], #pause';

let last: { readonly click: MouseEvent; readonly button: Element | null } | undefined;

/**
 * Drops the second click of a double click on a button. The first one may have put another button
 * under the pointer, or changed what this one does. A toggle that got the first click also gets the
 * second, which switches it back. Must listen in the capture phase.
 */
export function dropRepeatedClick(click: MouseEvent): void {
  // The keyboard and labels also send clicks, without a count.
  if (click.detail === 0 || !(click.target instanceof Element)) return;
  const button = click.target.closest('button:not([aria-pressed])');
  const switchesBack = button === last?.button && button?.matches(toggles) === true;
  // Not every browser counts the taps on a touch screen.
  const isRepeat =
    click.detail > 1 || (last !== undefined && last.button !== button && isNear(last.click, click));
  last = { click, button };
  if (button === null || !isRepeat || switchesBack) return;
  click.preventDefault();
  click.stopPropagation();
}

function isNear(first: MouseEvent, second: MouseEvent): boolean {
  return (
    second.timeStamp - first.timeStamp < repeatMs &&
    Math.hypot(second.clientX - first.clientX, second.clientY - first.clientY) < repeatPixels
  );
}
