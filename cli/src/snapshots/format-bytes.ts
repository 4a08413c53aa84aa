const units = ['B', 'kB', 'MB', 'GB', 'TB'];

/** Formats like etcdctl, for example `2.1 MB`. */
export function formatBytes(bytes: number): string {
  let amount = bytes;
  let unit = 0;
  while (amount >= 999.5 && unit < units.length - 1) {
    amount /= 1000;
    unit++;
  }
  const digits = unit > 0 && amount < 9.95 ? 1 : 0;
  return `${amount.toFixed(digits)} ${units[unit]}`;
}

export function hexHash(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}
