const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export function bytesText(count: number): string {
  const power = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log2(count || 1) / 10)));
  const amount = count / 1024 ** power;
  return `${power === 0 || amount >= 100 ? Math.round(amount) : amount.toFixed(1)} ${units[power]}`;
}

const numberFormat = new Intl.NumberFormat('en');

export function countText(count: number): string {
  return numberFormat.format(count);
}

export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** Shortens a 19-digit ID to its last four digits, which are enough to tell IDs apart. */
export function shortId(id: string): string {
  return id.length > 6 ? `…${id.slice(-4)}` : id;
}
