const shownMax = 10;

/** Joins the first items, and adds the number of the others. */
export function listed(items: readonly string[], separator: string): string {
  const rest = items.length - shownMax;
  const shown = items.slice(0, shownMax);
  return [...shown, ...(rest > 0 ? [`and ${rest} more`] : [])].join(separator);
}
