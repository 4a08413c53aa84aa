/**
 * Names of kernels as `uname -r` prints them: their flavors, and their order in each distribution.
 */
import { compareLikeDpkg, compareLikeRpm } from '../../policy/version-order.ts';

/** The end of a name from an RPM package: `5.14.0-427.13.1.el9_4.x86_64+debug`. */
const rpmSuffix = /\.(?:x86_64(?:_v\d)?|aarch64|ppc64le|s390x|riscv64|i686)(?:[+.]\w+)*$/;

/**
 * Returns a kernel's flavor: `cloud-amd64` for `6.1.0-57-cloud-amd64`. A host may have several
 * flavors installed, and only a newer kernel of the same flavor is an update.
 */
export function flavorOf(kernel: string): string {
  const [ending] = rpmSuffix.exec(kernel) ?? [];
  if (ending !== undefined) {
    const [series = ''] = /uek|\.rt(?=\d)|\.elrepo/.exec(kernel) ?? [];
    return series + ending;
  }
  const parts = kernel.split('-').slice(1);
  const first = parts.findIndex((part) => !/^(?:rc|rpi)?\d/.test(part));
  return first < 0 ? '' : parts.slice(first).join('-');
}

/**
 * Returns a negative number if `a` is older than `b`, 0 if they are equal, and otherwise a positive
 * number.
 */
export function compareKernels(a: string, b: string): number {
  const compare = rpmSuffix.test(a) || rpmSuffix.test(b) ? compareLikeRpm : compareLikeDpkg;
  const [[versionOfA, releaseOfA], [versionOfB, releaseOfB]] = [partsOf(a), partsOf(b)];
  return compare(versionOfA, versionOfB) || compare(releaseOfA, releaseOfB);
}

/**
 * Returns the upstream version and the distribution's release. Both package managers split at the
 * last hyphen.
 */
function partsOf(kernel: string): [string, string] {
  const [ending = `-${flavorOf(kernel)}`] = rpmSuffix.exec(kernel) ?? [];
  const name = kernel.endsWith(ending) ? kernel.slice(0, -ending.length) : kernel;
  const at = name.lastIndexOf('-');
  return at < 0 ? [name, ''] : [name.slice(0, at), name.slice(at + 1)];
}
