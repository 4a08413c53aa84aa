/**
 * A failed installation blocks its packages by name, but a reboot names only a version. This finds
 * out whether the two are the same kernel.
 */
import { kernelsAmong } from '../../policy/records/package-lists.ts';
import type { AgentContext } from '../context.ts';

export interface BlockedKernel {
  readonly version: string;
  /** The blocked packages that brought it. */
  readonly packages: readonly string[];
}

/** Returns the new kernel that the host would boot next, if one of these packages has brought it. */
export async function findBlockedKernel(
  blockedPackages: readonly string[],
  { settings: { host }, record, until, version: running }: AgentContext,
): Promise<BlockedKernel | undefined> {
  const kernels = kernelsAmong(blockedPackages);
  if (kernels === undefined) return undefined;
  const { target: version } = await host.nextVersion(until);
  const { earlier = [], newKernels = [] } = record.latest ?? {};
  const hasRun = version === running || earlier.some((one) => one.version === version);
  if (version === undefined || hasRun) return undefined;
  const metapackages = kernels.filter(isMetapackage);
  const installed = (await host.installer?.installedAmong?.(metapackages, until)) ?? newKernels;
  const packages = kernels.filter((one) =>
    isMetapackage(one) ? installed.includes(one) : namesVersion(one, version),
  );
  return packages.length === 0 ? undefined : { version, packages };
}

/**
 * A package such as `linux-image-amd64` doesn't say which kernel it brings, but it is replaced
 * whenever a newer one arrives. Other kernel packages are installed side by side.
 */
function isMetapackage(kernel: string): boolean {
  return !/^(kernel|linux-image-(unsigned-)?\d)/.test(kernel);
}

/** Matches `linux-image-VERSION[-unsigned]=...` and rpm's `kernel=[EPOCH:]VERSION-RELEASE`. */
function namesVersion(kernel: string, version: string): boolean {
  const [name = '', release = ''] = kernel.split('=');
  if (name.startsWith('linux-image-'))
    return name.replace(/^linux-image-|-?unsigned-?/g, '') === version;
  return `${version}.`.startsWith(`${release.replace(/^\d+:/, '')}.`);
}
