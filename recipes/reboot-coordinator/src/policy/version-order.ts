/**
 * The order of versions in dpkg and in rpm. Each comparison returns a negative number if `a` is
 * older than `b`.
 */

/**
 * Compares versions as deb-version(7) specifies, alternating between runs of non-digits and runs of
 * digits.
 */
export function compareLikeDpkg(a: string, b: string): number {
  const [runsOfA, runsOfB] = [a.split(/(\d+)/), b.split(/(\d+)/)];
  for (let at = 0; at < Math.max(runsOfA.length, runsOfB.length); at++) {
    const [one, other] = [runsOfA[at] ?? '', runsOfB[at] ?? ''];
    const manualReboot = at % 2 === 1 ? Number(one) - Number(other) : compareDpkgText(one, other);
    if (manualReboot !== 0) return manualReboot;
  }
  return 0;
}

/**
 * A tilde sorts before the end of the text, the end before letters, and letters before other
 * characters.
 */
function compareDpkgText(a: string, b: string): number {
  const rank = (character: string): number => {
    if (character === '') return 0;
    if (character === '~') return -1;
    return character.charCodeAt(0) + (/[a-z]/i.test(character) ? 0 : 256);
  };
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const manualReboot = rank(a.charAt(at)) - rank(b.charAt(at));
    if (manualReboot !== 0) return manualReboot;
  }
  return 0;
}

/** Follows rpm-version(7): compares segments of letters or digits, and ignores the separators. */
export function compareLikeRpm(a: string, b: string): number {
  const segmentsOf = (text: string): string[] => text.match(/\d+|[a-z]+|[~^]/gi) ?? [];
  const [segmentsOfA, segmentsOfB] = [segmentsOf(a), segmentsOf(b)];
  for (let at = 0; at < Math.max(segmentsOfA.length, segmentsOfB.length); at++) {
    const manualReboot = compareRpmSegments(segmentsOfA[at] ?? '', segmentsOfB[at] ?? '');
    if (manualReboot !== 0) return manualReboot;
  }
  return 0;
}

/** From old to new: a tilde, the end of the text, a caret, letters, digits. */
const rpmSegmentKinds = [/^~/, /^$/, /^\^/, /^[a-z]/i, /^\d/];

function compareRpmSegments(a: string, b: string): number {
  const kindOf = (segment: string): number =>
    rpmSegmentKinds.findIndex((kind) => kind.test(segment));
  if (kindOf(a) !== kindOf(b)) return kindOf(a) - kindOf(b);
  if (/^\d/.test(a)) return Number(a) - Number(b);
  return a === b ? 0 : a < b ? -1 : 1;
}

/** Whose rules order a package's versions. */
export type VersionScheme = 'dpkg' | 'rpm';

/** Compares whole package versions, each as `[EPOCH:]VERSION[-RELEASE]`. */
export function compareVersions(scheme: VersionScheme, a: string, b: string): number {
  const compare = scheme === 'rpm' ? compareLikeRpm : compareLikeDpkg;
  const [ofA, ofB] = [versionParts(a), versionParts(b)];
  return (
    compare(ofA.epoch ?? '0', ofB.epoch ?? '0') ||
    compare(ofA.upstream, ofB.upstream) ||
    compare(ofA.release ?? '', ofB.release ?? '')
  );
}

export interface VersionParts {
  readonly epoch: string | undefined;
  readonly upstream: string;
  readonly release: string | undefined;
}

export function versionParts(whole: string): VersionParts {
  const [, epoch, upstream = '', release] = /^(?:(\d+):)?(.*?)(?:-([^-]*))?$/.exec(whole) ?? [];
  return { epoch, upstream, release };
}

export function withoutEpoch(version: string): string {
  return version.replace(/^\d+:/, '');
}
