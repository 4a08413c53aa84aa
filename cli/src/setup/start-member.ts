import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Auth, LockstepError, UnauthenticatedError } from '@lockstep/client';
import { bootstrapCluster } from '@lockstep/server/internal/start';
import { type Context, isUnanswered, warn, withClient } from '../framework/index.ts';
import { singleMemberConfig } from '../member-config/single-member-config.ts';
import { stalePasswordError } from './admin-credentials.ts';
import { dataDirOf, listDataFiles, prepareDataDir } from './data-directory.ts';
import type { HostChanges } from './host-changes.ts';
import { type LocalMember, rejoinHint } from './local-member.ts';
import { untilServed } from './member-certificate.ts';
import { stopForMove, untilRegistered } from './move-member.ts';
import { contextOf } from './store-access.ts';
import { hasExited, logOf, type Machine, memberUnit, startUnit, stopUnit } from './systemd-host.ts';

const startMsMax = 90_000;

interface StartOptions {
  readonly machine: Machine;
  readonly changes: HostChanges;
}

/**
 * Initializes the data directory for a new cluster, either empty or from a backup. The service
 * itself never creates a cluster on this host.
 */
async function createCluster(
  { io }: Context,
  machine: Machine,
  restore: LocalMember['restore'],
): Promise<void> {
  const dataDir = await dataDirOf(machine.paths);
  await prepareDataDir(machine, dataDir);
  // Resolve the settings with an empty environment, because the service won't inherit this shell's.
  const config = await singleMemberConfig(
    { ...io, env: {} },
    { config: machine.paths.member, dataDir },
  );
  if (restore === undefined) return bootstrapCluster(config);
  const { ClockBehindError, restoreWithLogins, revisionBumpDefault } = await import(
    '@lockstep/server/internal/backup'
  );
  const { file, logins } = restore;
  const { walSegmentBytes: segmentBytes } = config;
  const options = { ...config, file, segmentBytes, inPlace: true };
  try {
    await restoreWithLogins(options, logins);
  } catch (error) {
    // This command has no --bump-revision, so failing would leave no way to restore the backup.
    if (!(error instanceof ClockBehindError)) throw error;
    await restoreWithLogins({ ...options, revisionBump: revisionBumpDefault }, logins);
    warn(
      io,
      `the backup's revision is ahead of this host's clock, so it was raised by ${revisionBumpDefault} ` +
        'instead. Check the clock. If this backup has been restored before, fencing tokens may be reissued',
    );
  }
}

/** Writes the files, starts the service, and resolves when the member answers. */
export async function startMember(
  context: Context,
  { kind, access, files, extension, hasData, restore, move }: LocalMember,
  { machine, changes }: StartOptions,
): Promise<void> {
  const data = await dataDirOf(machine.paths);
  if (kind === 'new') changes.onFailure(() => machine.run('systemctl', 'daemon-reload'));
  if (move !== undefined) await stopForMove(context, move, { machine, changes, hasData });
  else if (!hasData) await stopUnit(machine, memberUnit);
  for (const file of [...files, ...extension]) await changes.write(file);
  if (kind === 'new') {
    changes.onFailure(async () => {
      await machine.run('systemctl', 'disable', '--now', memberUnit);
      for (const name of await listDataFiles(data)) await rm(join(data, name), { recursive: true });
    });
  }
  if (!hasData) await createCluster(context, machine, restore);
  await startUnit(machine, memberUnit);
  const end = Date.now() + startMsMax;
  for (;;) {
    try {
      // List the users as a readiness check: a new member responds only once it has enabled
      // authentication.
      await withClient(contextOf(context, access), (client) => new Auth(client).users(), {
        enablesAuth: true,
      });
      break;
    } catch (error) {
      if (error instanceof UnauthenticatedError) throw stalePasswordError(machine.paths, error);
      if (!(error instanceof LockstepError) || !(error.retryable || isUnanswered(error)))
        throw error;
      if (Date.now() >= end || (await hasExited(machine, memberUnit))) {
        const log = await logOf(machine, memberUnit);
        throw new Error(
          `the member is not responding at ${access.endpoints}: ${error.message}${log}${kind === 'new' ? '' : `\n  ${rejoinHint}`}`,
        );
      }
      await sleep(500);
    }
  }
  if (move !== undefined) await untilRegistered(contextOf(context, access), move);
  if (extension.length > 0) await untilServed(machine.paths, access.endpoints[0] ?? '');
}
