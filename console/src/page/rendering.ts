let draw = (): void => {};
let frame: number | undefined;

export function setRenderer(drawPage: () => void): void {
  draw = drawPage;
}

/** Renders the page in the next frame, batching all changes until then. */
export function redraw(): void {
  frame ??= requestAnimationFrame(drawNow);
}

export function drawNow(): void {
  if (frame !== undefined) cancelAnimationFrame(frame);
  frame = undefined;
  const focused = document.activeElement;
  draw();
  // Reordering a list moves its elements, which makes them lose the focus.
  if (focused instanceof HTMLElement && document.activeElement === document.body)
    restoreFocus(focused);
}

/** Hides the event, because a listener would mistake it for the user selecting the element. */
function restoreFocus(element: HTMLElement): void {
  const hide = (event: Event): void => event.stopPropagation();
  addEventListener('focusin', hide, true);
  element.focus({ preventScroll: true });
  removeEventListener('focusin', hide, true);
}

/** Draws the page and focuses an element before the next keystroke arrives. */
export function focus(id: string): void {
  drawNow();
  document.getElementById(id)?.focus();
}

/** Returns whether the user has moved the focus out of a form, such as during a slow write. */
export function hasLeft(form: HTMLElement): boolean {
  const { activeElement, body } = document;
  return activeElement !== body && !form.contains(activeElement);
}

/**
 * Returns whether the narrow-screen layout is active. The breakpoint must match the style sheets.
 */
export function isNarrow(): boolean {
  return matchMedia('(max-width: 799px)').matches;
}
