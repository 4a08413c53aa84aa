/** Abbreviations that `Intl` accepts as time zones, but takes for another zone than people mean. */

/** The names of three letters that mean what they seem to. */
const clearNames = /^(UTC|UCT|GMT|CET|EET|MET|WET|HST|JST|PST|CAT|EAT|PRC|ROC|ROK)$/i;

const likelyPlaces: Readonly<Record<string, string>> = {
  BST: 'Europe/London',
  CST: 'America/Chicago',
  EST: 'America/New_York',
  IST: 'Asia/Kolkata',
  MST: 'America/Denver',
};

/** Returns what a misleading name of a time zone is taken for; undefined for any other name. */
export function whyMisleading(timeZone: string): string | undefined {
  if (!/^[a-z]{3}$/i.test(timeZone) || clearNames.test(timeZone)) return undefined;
  const place = likelyPlaces[timeZone.toUpperCase()] ?? 'Europe/Berlin';
  try {
    const used = new Intl.DateTimeFormat('en-US', { timeZone }).resolvedOptions().timeZone;
    const what = used.includes('/') ? used : 'a zone without daylight saving time';
    return `the time zone ${timeZone} is interpreted as ${what}; use an IANA name such as ${place}`;
  } catch {
    return undefined;
  }
}
