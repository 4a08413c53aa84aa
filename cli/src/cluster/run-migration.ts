import { Maintenance } from '@lockstep/client';
import { type ByteString, bytesFromText, errorTable } from '@lockstep/client/internal/protocol';
import {
  type EtcdClientOptions,
  hasOtherKeys,
  type LockHandling,
  Migration,
  type MigrationEvent,
  type MigrationResult,
  SideError,
  type SideName,
  SilentError,
} from '@lockstep/server/internal/migration';
import {
  type Answer,
  askYesNo,
  type Context,
  exitCodes,
  pluralize,
  show,
  UsageError,
  warn,
  withClient,
  withPassword,
} from '../framework/index.ts';
import { clusterToCheck } from './status-command.ts';

interface MigrationPlan {
  readonly etcd: EtcdClientOptions;
  /** Whether the etcd cluster is the source. */
  readonly isImport: boolean;
  readonly prefix: string;
  readonly locks: LockHandling;
  readonly overwrite: boolean;
  readonly lowerRevision: boolean;
  readonly untilCaughtUp: boolean;
}

/** Timeout for raising the revision of the target; long enough for a leader election. */
const advanceMsMax = 60_000;
/** The cluster version from which members keep the history when their revision is raised. */
const keepsHistoryVersion = 7;

/** Copies keys between this cluster and an etcd cluster until Ctrl-C, or until both are equal. */
export async function runMigration(
  context: Context,
  plan: MigrationPlan,
): Promise<Answer | number> {
  const { io } = context;
  const { etcd, isImport, locks, overwrite, lowerRevision, untilCaughtUp } = plan;
  const prefix = bytesFromText(plan.prefix);
  if (prefix === undefined)
    throw new UsageError('--prefix is not valid Unicode: it contains an unpaired surrogate');
  const auth = await withPassword(io, context.auth);
  const own: EtcdClientOptions = {
    endpoints: (await clusterToCheck({ ...context, auth })).endpoints,
    tls: context.tls(),
    callTimeoutMs: context.timeoutMs,
    user: auth,
  };
  const [source, target] = isImport ? [etcd, own] : [own, etcd];
  const discards = !lowerRevision && !(isImport && (await keepsHistory({ ...context, auth })));
  if (discards && (await mayHaveOtherKeys(target, prefix))) {
    warn(
      io,
      'keys outside the prefix will also lose their history on the target; use --lower-revision to keep it',
    );
    if (io.stdin.isTTY === true && !(await askYesNo(io, 'Permanently discard that history?')))
      return exitCodes.refused;
  }
  const migration = new Migration({
    source,
    target,
    prefix,
    locks,
    overwrite,
    lowerRevision,
    advance: isImport ? (revision) => advanceRevision({ ...context, auth }, revision) : undefined,
    tell: (event) => void show(context, { json: event, text: [formatProgress(event)] }),
  });
  if (untilCaughtUp) migration.finish();
  let isEnding = untilCaughtUp;
  const release = io.onStop((signal) => {
    // Only Ctrl-C completes the cut-over. SIGTERM, for example at a shutdown, aborts it.
    if (isEnding || signal !== 'SIGINT') return migration.stop();
    isEnding = true;
    warn(io, 'stopping once source and target match; press Ctrl-C again to abort');
    migration.finish();
  });
  try {
    const result = await migration.run();
    return { json: { type: 'done', ...result }, text: [summaryOf(result)] };
  } catch (error) {
    if (error instanceof SilentError) {
      warn(io, error.message);
      return exitCodes.noAnswer;
    }
    if (!(error instanceof Error && error.cause instanceof SideError)) throw error;
    const { side, message } = error.cause;
    const flag = isImport === (side === 'source') ? '--etcd-user' : '--user';
    const next = authHintOf(message, side, flag);
    throw next === undefined ? error : new Error(`${error.message}\n  ${next}`, { cause: error });
  } finally {
    release();
  }
}

async function keepsHistory(context: Context): Promise<boolean> {
  const status = withClient(context, (client) => new Maintenance(client).status());
  return status.then(
    ({ clusterVersion }) => clusterVersion >= keepsHistoryVersion,
    () => false,
  );
}

async function mayHaveOtherKeys(target: EtcdClientOptions, prefix: ByteString): Promise<boolean> {
  try {
    return await hasOtherKeys(target, prefix);
  } catch (error) {
    // If the read was denied, assume there are other keys, because such a user may still compact
    // etcd. Rejected credentials need no warning: the migration will fail and report them.
    return (
      !(error instanceof SideError) || error.message.endsWith(errorTable.permission_denied.text)
    );
  }
}

/**
 * Returns advice for an authentication error. Matches the end of the message, because watch errors
 * add a prefix to etcd's text.
 */
function authHintOf(refusal: string, side: SideName, flag: string): string | undefined {
  const { user_name_empty: noUser, auth_failed: failed, permission_denied: denied } = errorTable;
  if (refusal.endsWith(noUser.text)) {
    return `authentication is enabled on the ${side}: log in with ${flag} NAME:PASSWORD`;
  }
  if (refusal.endsWith(failed.text)) return `the username or password in ${flag} is incorrect`;
  if (!refusal.endsWith(denied.text)) return undefined;
  const needed =
    side === 'source' ? 'with read access to all keys under the prefix' : 'with the root role';
  return `the migration requires a user ${needed}: set ${flag}`;
}

async function advanceRevision(context: Context, revision: number): Promise<void> {
  const withTimeout = { ...context, timeoutMs: Math.max(context.timeoutMs, advanceMsMax) };
  try {
    await withClient(withTimeout, (client) => client.compact(revision, { advance: true }));
  } catch (error) {
    // Ignore `compacted`: either an earlier attempt succeeded but its response was lost, or another
    // client has compacted the revision.
    if ((error as { code?: unknown }).code !== 'compacted') throw error;
  }
}

function formatProgress(event: MigrationEvent): string {
  switch (event.type) {
    case 'raised':
      return `raised the target's revision; it will continue after revision ${event.revision}`;
    case 'raising':
      return `raising the target's revision with writes: ${event.revision} of ${event.to}`;
    case 'comparing':
      return `compared ${pluralize(event.keys, 'key')} so far, wrote ${event.written}`;
    case 'compared': {
      const { revision, keys, written, deleted } = event;
      return `compared ${pluralize(keys, 'key')} at source revision ${revision}: wrote ${written}, deleted ${deleted}`;
    }
    case 'caught up':
      return `caught up to source revision ${event.revision}: ${pluralize(event.changes, 'change')} replicated`;
    case 'again':
      return `${event.why}: comparing both sides again`;
    case 'waiting':
      return `the ${event.side} is not responding (${event.why}): waiting for it`;
    case 'answers':
      return `the ${event.side} is responding again`;
    case 'locks': {
      const more = event.count > event.held.length ? ', and more' : '';
      return `waiting for locks to be released on the source: ${event.held.join(', ')}${more}`;
    }
  }
}

function summaryOf({ revision, targetRevision, keys, leases }: MigrationResult): string {
  return (
    `Done: both sides have the same ${pluralize(keys, 'key')} as of source revision ${revision}, with ${pluralize(leases, 'lease')} ` +
    `copied. The target is at revision ${targetRevision}, and clients can switch to it.`
  );
}
