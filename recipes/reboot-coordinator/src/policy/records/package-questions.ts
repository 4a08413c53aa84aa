/** How `lockstep reboot patched --package` asks the agents about a package, and their answers. */
import type { VersionScheme } from '../version-order.ts';

/** One of the versions that a host has of a package. */
export interface FoundVersion {
  readonly scheme: VersionScheme;
  /** The first binary package with this version. */
  readonly name: string;
  readonly version: string;
  /** False if the package is only unpacked, or its scripts or triggers have not succeeded. */
  readonly isComplete: boolean;
  /** For the running kernel, its name as `uname -r` prints it. */
  readonly release?: string | undefined;
}

export interface PackageFacts {
  /** Empty if the host lacks the package. */
  readonly versions: readonly FoundVersion[];
  /** Why the host needs a reboot, which may mean that it still runs an older version. */
  readonly rebootReason?: string | undefined;
  /** Why the host can't tell its versions, or whether it needs a reboot. */
  readonly fault?: string | undefined;
}

export interface PackageAnswer extends PackageFacts {
  /** The key of the question, whose value is the package's name. */
  readonly question: string;
}
