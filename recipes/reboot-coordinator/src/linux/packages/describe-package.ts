/** Finds the versions that a host has of a package, for `lockstep reboot patched --package`. */
import type { Need } from '../../agent/host.ts';
import type { FoundVersion, PackageFacts } from '../../policy/records/package-questions.ts';
import { versionParts, withoutEpoch } from '../../policy/version-order.ts';
import { textOf } from '../../system/host-files.ts';
import type { QueryResult, SystemContext } from '../../system/systemd.ts';
import { isContainer, runningKernel } from '../boot/installed-kernels.ts';
import { flavorOf } from '../boot/kernel-versions.ts';
import { type InstalledPackage, listPackages, packageDatabases } from './package-database.ts';
import { packageObstacle } from './package-state.ts';

export async function describePackage(
  name: string,
  context: SystemContext,
  askSources: () => Promise<Need>,
): Promise<PackageFacts> {
  const found = await findVersions(name, context);
  if ('fault' in found) return { versions: [], fault: found.fault };
  const versions = found.value;
  if (versions.length === 0) return { versions };
  // Ask in this order, because a package may request its reboot at the end of the installation.
  const obstacle = await packageObstacle(context.root);
  if (obstacle?.cause === 'installing') return { versions, fault: obstacle.why };
  const need = await askSources();
  if (need.needed === 'unknown')
    return { versions, fault: `it cannot tell whether it needs a reboot: ${need.why}` };
  return need.needed === 'yes' ? { versions, rebootReason: need.reason } : { versions };
}

/** Returns one entry for each version, or none if the host lacks the package. */
async function findVersions(
  name: string,
  context: SystemContext,
): Promise<QueryResult<FoundVersion[]>> {
  const all: InstalledPackage[] = [];
  for (const database of packageDatabases) {
    const listed = await listPackages(database, context);
    if ('fault' in listed) return listed;
    all.push(...listed.value);
  }
  if (all.length === 0) return { fault: 'it has no dpkg or rpm database' };
  const release = await runningKernel(context.root);
  const kernels = all.filter((one) => containsKernel(one, release));
  // Ubuntu's advisories name a flavor's source, such as linux-aws, whose image is linux-signed-aws.
  const kernelNames = kernels
    .flatMap(({ name, source }) => [name, source.name, source.name.replace('-signed', '')])
    .concat('linux', 'kernel', `linux-${flavorOf(release)}`);
  // Older kernels stay installed, and the source "linux" also builds headers and tools.
  if (kernelNames.includes(name)) return findKernel(kernels[0], release, context.root);
  const found = new Map<string, FoundVersion>();
  const ofSource = all.filter(({ source }) => source.name === name);
  for (const one of [...all.filter((one) => one.name === name), ...ofSource]) {
    const { scheme, isComplete } = one;
    const version = one.name === name ? one.version : sourceVersion(one, ofSource);
    const key = `${version} ${isComplete}`;
    if (!found.has(key)) found.set(key, { scheme, name: one.name, version, isComplete });
  }
  return { value: [...found.values()] };
}

/** Returns the version of a package's source, which is what advisories name. */
function sourceVersion(one: InstalledPackage, siblings: readonly InstalledPackage[]): string {
  const { scheme, version, source } = one;
  // Debian ships some fixes as a rebuild of an unchanged source.
  if (scheme === 'dpkg')
    return version.startsWith(`${source.version}+b`) ? version : source.version;
  const sharesVersion = (other: InstalledPackage): boolean =>
    withoutEpoch(other.version) === other.source.version;
  const { epoch } = versionParts(([one, ...siblings].find(sharesVersion) ?? one).version);
  return epoch === undefined ? source.version : `${epoch}:${source.version}`;
}

/** @param release the kernel's name, as `uname -r` prints it. */
function containsKernel(one: InstalledPackage, release: string): boolean {
  const { scheme, name, version } = one;
  if (scheme === 'dpkg') {
    const [, named] =
      /^(?:linux-image|proxmox-kernel|pve-kernel)-(?:unsigned-)?(.+?)(?:-unsigned|-signed)?$/.exec(
        name,
      ) ?? [];
    return named === release;
  }
  const isImage = /^kernel[\d.]*(?:-(?:64k|debug|lt|ml|rt|uek))*(?:-core)?$/.test(name);
  if (isImage) return release.startsWith(`${withoutEpoch(version)}.`);
  // SUSE's package 6.4.0-150600.23.25.1 of kernel-default contains 6.4.0-150600.23.25-default.
  return release === `${version.replace(/\.\d+$/, '')}-${name.replace(/^kernel-/, '')}`;
}

async function findKernel(
  kernel: InstalledPackage | undefined,
  release: string,
  root: string,
): Promise<QueryResult<FoundVersion[]>> {
  if (await isContainer(root)) return { value: [] };
  if (kernel === undefined)
    return { fault: `its running kernel, ${release}, is not from an installed package` };
  // Debian sometimes replaces a kernel without changing its name, so ask the running one.
  const [, running] = / Debian (\S+) \(/.exec(await textOf(root, '/proc/sys/kernel/version')) ?? [];
  const { scheme, name, version, isComplete } = kernel;
  return { value: [{ scheme, name, version: running ?? version, isComplete, release }] };
}
