/** Time zone abbreviations that `Intl` accepts but maps to a different zone than users intend. */

/** Three-letter names that mean what users expect. */
const unambiguousNames = /^(UTC|UCT|GMT|CET|EET|MET|WET|HST|JST|PST|CAT|EAT|PRC|ROC|ROK)$/i;

const suggestedZones: Readonly<Record<string, string>> = {
  BST: 'Europe/London',
  CST: 'America/Chicago',
  EST: 'America/New_York',
  IST: 'Asia/Kolkata',
  MST: 'America/Denver',
};

/** Explains how a misleading time zone name is interpreted. Returns undefined for other names. */
export function whyMisleading(timeZone: string): string | undefined {
  if (!/^[a-z]{3}$/i.test(timeZone) || unambiguousNames.test(timeZone)) return undefined;
  const place = suggestedZones[timeZone.toUpperCase()] ?? 'Europe/Berlin';
  try {
    const used = new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
    const what = used.includes('/') ? used : 'a zone without daylight saving time';
    return `the time zone ${timeZone} is interpreted as ${what}; use an IANA name such as ${place}`;
  } catch {
    return undefined;
  }
}
