import { resolve } from 'node:path';
import { messageOf } from '@lockstep/client/internal/base';
import type { ManagedHost } from '@lockstep/server/internal/start';
import { type Io, warn } from '../framework/index.ts';
import { hasSetupMarker } from '../host-files/env-file.ts';
import { pathsBelow } from '../host-files/paths.ts';
import { readIfAny } from '../setup/host-changes.ts';
import { recordMembership } from '../setup/membership-record.ts';
import { newestLocalBackup, restoreHint } from '../setup/recovery-advice.ts';

/**
 * Returns the safeguards for a host whose configuration file `init` or `join` wrote, or undefined
 * for any other host. The file is recognized by its first line, because version 1.3 wrote that line
 * too and would reject a new setting.
 */
export async function managedHostOf(
  io: Io,
  configFile: string | undefined,
): Promise<ManagedHost | undefined> {
  if (configFile === undefined) return undefined;
  const paths = pathsBelow(resolve(configFile, '../../..'));
  if (paths.member !== resolve(configFile) || !hasSetupMarker(await readIfAny(paths.member)))
    return undefined;
  return {
    whyNoBootstrap: async () =>
      'this member has no data, and only "lockstep member init" creates a cluster on this host. ' +
      'If the data disk is not mounted, mount it. To rejoin the other members, run ' +
      '"lockstep member invite ADDRESS | lockstep member join -". If this was the only member, ' +
      `run ${restoreHint(await newestLocalBackup(paths))}. Only if you have no backup, rerun init to start with an empty store`,
    recordMembership(hasPeers) {
      try {
        recordMembership(paths, hasPeers);
      } catch (error) {
        warn(io, `cannot update ${paths.membership}: ${messageOf(error)}`);
      }
    },
  };
}

/** Changing only the listen address would leave the certificate and the member list outdated. */
export function withMoveAdvice(error: Error): Error {
  const { code, address } = (error.cause ?? {}) as { code?: string; address?: string };
  if (code !== 'EADDRNOTAVAIL') return error;
  return new Error(
    `${address} is not a local address on this machine; if its address has changed, run "lockstep member init --address NEW"`,
    { cause: error.cause },
  );
}
