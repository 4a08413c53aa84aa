/** Names of kernels as `uname -r` prints them: their flavours, and their order in each distribution. */

/** The end of a name from an RPM package: `5.14.0-427.13.1.el9_4.x86_64+debug`. */
const rpmEnding = /\.(?:x86_64(?:_v\d)?|aarch64|ppc64le|s390x|riscv64|i686)(?:[+.]\w+)*$/;

/**
 * Returns what a kernel shares with its updates: `cloud-amd64` for `6.1.0-57-cloud-amd64`. A host may have kernels of
 * several flavours, and a newer one of another flavour is no update.
 */
export function flavourOf(kernel: string): string {
  const [ending] = rpmEnding.exec(kernel) ?? [];
  if (ending !== undefined) {
    const [series = ''] = /uek|\.rt(?=\d)|\.elrepo/.exec(kernel) ?? [];
    return series + ending;
  }
  const parts = kernel.split('-').slice(1);
  const first = parts.findIndex((part) => !/^(?:rc|rpi)?\d/.test(part));
  return first < 0 ? '' : parts.slice(first).join('-');
}

/** Returns a negative number if `a` is older than `b`, 0 if they are equal, and otherwise a positive number. */
export function compareKernels(a: string, b: string): number {
  const compare = rpmEnding.test(a) || rpmEnding.test(b) ? compareLikeRpm : compareLikeDpkg;
  const [[versionOfA, releaseOfA], [versionOfB, releaseOfB]] = [partsOf(a), partsOf(b)];
  return compare(versionOfA, versionOfB) || compare(releaseOfA, releaseOfB);
}

/** Returns the upstream version and the distribution's release. Both package managers split at the last hyphen. */
function partsOf(kernel: string): [string, string] {
  const [ending = `-${flavourOf(kernel)}`] = rpmEnding.exec(kernel) ?? [];
  const name = kernel.endsWith(ending) ? kernel.slice(0, -ending.length) : kernel;
  const at = name.lastIndexOf('-');
  return at < 0 ? [name, ''] : [name.slice(0, at), name.slice(at + 1)];
}

/** Follows deb-version(7): compares runs of other characters and runs of digits in turn. */
function compareLikeDpkg(a: string, b: string): number {
  const [runsOfA, runsOfB] = [a.split(/(\d+)/), b.split(/(\d+)/)];
  for (let at = 0; at < Math.max(runsOfA.length, runsOfB.length); at++) {
    const [one, other] = [runsOfA[at] ?? '', runsOfB[at] ?? ''];
    const order = at % 2 === 1 ? Number(one) - Number(other) : compareDpkgText(one, other);
    if (order !== 0) return order;
  }
  return 0;
}

/** A tilde sorts before the end of the text, the end before letters, and letters before other characters. */
function compareDpkgText(a: string, b: string): number {
  const rank = (character: string): number => {
    if (character === '') return 0;
    if (character === '~') return -1;
    return character.charCodeAt(0) + (/[a-z]/i.test(character) ? 0 : 256);
  };
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const order = rank(a.charAt(at)) - rank(b.charAt(at));
    if (order !== 0) return order;
  }
  return 0;
}

/** Follows rpm-version(7): compares segments of letters or digits, and ignores the separators. */
function compareLikeRpm(a: string, b: string): number {
  const segmentsOf = (text: string): string[] => text.match(/\d+|[a-z]+|[~^]/gi) ?? [];
  const [segmentsOfA, segmentsOfB] = [segmentsOf(a), segmentsOf(b)];
  for (let at = 0; at < Math.max(segmentsOfA.length, segmentsOfB.length); at++) {
    const order = compareRpmSegments(segmentsOfA[at] ?? '', segmentsOfB[at] ?? '');
    if (order !== 0) return order;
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
