import { bytesFromText, errorTable } from '@lockstep/client/protocol';
import type {
  EtcdClientOptions,
  EtcdUser,
  LockHandling,
  MigrationEvent,
  MigrationResult,
  SideName,
} from '@lockstep/server/migration';
import { counted, json, refuseTable } from '../output/format.ts';
import { withClient } from '../shell/client.ts';
import type { Context } from '../shell/context.ts';
import { exitCodes, UsageError } from '../shell/failure.ts';
import { type Io, print, warn } from '../shell/io.ts';
import { withPassword } from '../shell/password.ts';
import { readTlsFiles } from '../shell/tls-files.ts';
import { endpointsToCheck } from './status.ts';

export interface MigrateOptions {
  readonly from?: string;
  readonly to?: string;
  readonly prefix: string;
  readonly untilCaughtUp?: boolean;
  readonly overwrite?: boolean;
  readonly locks: LockHandling;
  readonly lowerRevision?: boolean;
  readonly etcdCacert?: string;
  readonly etcdCert?: string;
  readonly etcdKey?: string;
  readonly etcdUser?: string;
}

/** Timeout for raising the revision of the target; long enough for a leader election. */
const advanceMsMax = 60_000;

/** `migrate`: copies keys between this cluster and an etcd cluster until Ctrl-C, or until both are equal. */
export async function migrate(context: Context, options: MigrateOptions): Promise<number> {
  refuseTable(context, 'migrate');
  const { io, output } = context;
  io.dropUnwritable();
  const etcd = etcdOf(context, options);
  const prefix = bytesFromText(options.prefix);
  if (prefix === undefined)
    throw new UsageError('--prefix is not valid Unicode: it contains an unpaired surrogate');
  const { Migration, SideError, SilentError } = await import('@lockstep/server/migration');
  const auth = await withPassword(io, context.auth);
  const own: EtcdClientOptions = {
    endpoints: await endpointsToCheck({ ...context, auth }, {}),
    tls: context.tls(),
    callTimeoutMs: context.timeoutMs,
    user: auth,
  };
  const isImport = options.from !== undefined;
  const say = async (event: MigrationEvent): Promise<void> =>
    print(io, output === 'json' ? json(event) : `${lineOf(event)}\n`);
  const migration = new Migration({
    ...(isImport ? { source: etcd, target: own } : { source: own, target: etcd }),
    prefix,
    locks: options.locks,
    overwrite: options.overwrite === true,
    lowerRevision: options.lowerRevision === true,
    advance: isImport ? (revision) => advance({ ...context, auth }, revision) : undefined,
    tell: (event) => void say(event),
  });
  if (options.untilCaughtUp === true) migration.finish();
  let isEnding = options.untilCaughtUp === true;
  const release = io.onStop((signal) => {
    // Only Ctrl-C completes the cut-over. SIGTERM, for example at a shutdown, aborts it.
    if (isEnding || signal !== 'SIGINT') return migration.stop();
    isEnding = true;
    warn(io, 'stopping when source and target are equal; press Ctrl-C again to abort');
    migration.finish();
  });
  try {
    const result = await migration.run();
    const done = { type: 'done', ...result };
    await print(io, output === 'json' ? json(done) : `${summaryOf(result)}\n`);
    return exitCodes.ok;
  } catch (error) {
    if (error instanceof SilentError) {
      warn(io, error.message);
      return exitCodes.noAnswer;
    }
    if (!(error instanceof Error && error.cause instanceof SideError)) throw error;
    const { side, message } = error.cause;
    const flag = isImport === (side === 'source') ? '--etcd-user' : '--user';
    const next = nextStepOf(message, side, flag);
    throw next === undefined ? error : new Error(`${error.message}\n  ${next}`, { cause: error });
  } finally {
    release();
  }
}

/** Returns the next step for an authentication error. Watch errors have a prefix before etcd's text. */
function nextStepOf(refusal: string, side: SideName, flag: string): string | undefined {
  const { user_name_empty: noUser, auth_failed: failed, permission_denied: denied } = errorTable;
  if (refusal.endsWith(noUser.text)) {
    return `authentication is enabled at the ${side}: log in with ${flag} NAME:PASSWORD`;
  }
  if (refusal.endsWith(failed.text)) return `the user name or password of ${flag} is wrong`;
  if (!refusal.endsWith(denied.text)) return undefined;
  const needed = side === 'source' ? 'that can read all keys of the prefix' : 'with the role root';
  return `the migration requires a user ${needed}: set ${flag}`;
}

/** @throws UsageError */
function etcdOf({ io, timeoutMs }: Context, options: MigrateOptions): EtcdClientOptions {
  const { from, to } = options;
  if ((from === undefined) === (to === undefined)) {
    throw new UsageError('give either --from or --to, the endpoints of the etcd cluster');
  }
  const flag = from === undefined ? '--to' : '--from';
  const endpoints = (from ?? to ?? '').split(',').map((endpoint) => endpoint.trim());
  const named = endpoints.filter((endpoint) => endpoint !== '');
  if (named.length === 0) {
    throw new UsageError(`${flag} has no endpoint; use host:port, for example 127.0.0.1:2379`);
  }
  const { etcdCacert: cacert, etcdCert: cert, etcdKey: key } = options;
  const files = { cacert, cert, key };
  return {
    endpoints: named,
    tls: readTlsFiles(files, io.env, 'etcd-'),
    user: etcdUserOf(options, io.env),
    callTimeoutMs: timeoutMs,
  };
}

function etcdUserOf({ etcdUser }: MigrateOptions, env: Io['env']): EtcdUser | undefined {
  const given = etcdUser ?? (env.LOCKSTEP_ETCD_USER || undefined);
  if (given === undefined) return undefined;
  const colon = given.indexOf(':');
  if (colon < 1) throw new UsageError(`--etcd-user is "${given}"; it must be NAME:PASSWORD`);
  return { name: given.slice(0, colon), password: given.slice(colon + 1) };
}

async function advance(context: Context, revision: number): Promise<void> {
  const withTimeout = { ...context, timeoutMs: Math.max(context.timeoutMs, advanceMsMax) };
  try {
    await withClient(withTimeout, (client) => client.compact(revision, { advance: true }));
  } catch (error) {
    // An earlier attempt whose answer was lost has succeeded, or another client has compacted the revision.
    if ((error as { code?: unknown }).code !== 'compacted') throw error;
  }
}

function lineOf(event: MigrationEvent): string {
  switch (event.type) {
    case 'raised':
      return `the target goes on above revision ${event.revision}`;
    case 'raising':
      return `the target is raised by writing: revision ${event.revision} of ${event.to}`;
    case 'comparing':
      return `compared ${counted(event.keys, 'key')} so far, and wrote ${event.written}`;
    case 'compared': {
      const { revision, keys, written, deleted } = event;
      return `compared ${counted(keys, 'key')} as of revision ${revision} of the source: wrote ${written}, deleted ${deleted}`;
    }
    case 'caught up':
      return `caught up with revision ${event.revision} of the source: ${counted(event.changes, 'change')} since`;
    case 'again':
      return `${event.why}: both sides are compared again`;
    case 'waiting':
      return `the ${event.side} does not answer (${event.why}): waiting for it`;
    case 'answers':
      return `the ${event.side} answers again`;
    case 'locks': {
      const more = event.count > event.held.length ? ', and others' : '';
      return `waiting for locks to be released at the source: ${event.held.join(', ')}${more}`;
    }
  }
}

function summaryOf({ revision, targetRevision, keys, leases }: MigrationResult): string {
  return (
    `Done: both sides have the same ${counted(keys, 'key')}, as of revision ${revision} of the source; ${counted(leases, 'lease')} came along. ` +
    `The target is at revision ${targetRevision}: clients may move there`
  );
}
