import type { EtcdClientOptions, EtcdUser } from '@lockstep/server/internal/migration';
import {
  type Context,
  defineCommand,
  type Io,
  type OptionsOf,
  readTlsFiles,
  UsageError,
} from '../framework/index.ts';

const migrateOptions = {
  '--from <list>': 'etcd endpoints to copy from, as comma-separated host:port',
  '--to <list>': 'etcd endpoints to copy to',
  '--prefix <prefix>': { help: "prefix of the keys to copy; '' for all keys", required: true },
  '--until-caught-up': 'exit as soon as source and target match, without waiting for Ctrl-C',
  '--overwrite': 'overwrite or delete target keys that differ from the source',
  '--locks <handling>': {
    help: 'what to do if locks are held on the source: refuse, wait for their release, or copy them',
    choices: ['refuse', 'wait', 'copy'],
    default: 'refuse',
  },
  '--lower-revision': 'accept a target with a lower revision; clients must then be restarted',
  '--etcd-cacert <file>': 'CA certificates for verifying the etcd cluster; enables TLS',
  '--etcd-cert <file>': 'client certificate for the etcd cluster',
  '--etcd-key <file>': 'private key for --etcd-cert',
  '--etcd-user <name:password>': 'credentials for the etcd cluster (default: $LOCKSTEP_ETCD_USER)',
} as const;

type MigrateOptions = OptionsOf<typeof migrateOptions>;

export const migrate = defineCommand({
  usage: 'migrate',
  summary: 'copy keys from or to a running etcd cluster',
  place: 'extras',
  description:
    'Copies all keys under a prefix, along with their leases, from a running etcd cluster to ' +
    'this cluster (see --endpoints) or in the other direction, and then keeps replicating ' +
    'changes. Once clients have stopped writing to the source, press Ctrl-C. The command then ' +
    'compares source and target, and exits with 0 if they match and clients can switch over. To ' +
    'resume after an interruption, run it again. With --to, the etcd cluster loses the history ' +
    'of all its keys unless you pass --lower-revision.',
  options: migrateOptions,
  examples: `
# copy from the etcd cluster on port 4379, then exit
lockstep migrate --from 127.0.0.1:4379 --prefix app/ --until-caught-up
# copy to the etcd cluster, overwriting keys that differ
lockstep migrate --to 127.0.0.1:4379 --prefix app/ --until-caught-up --overwrite`,
  async run(context, options) {
    context.io.dropUnwritable();
    const etcd = etcdOptionsOf(context, options);
    const { runMigration } = await import('./run-migration.ts');
    const {
      prefix,
      locks,
      overwrite = false,
      lowerRevision = false,
      untilCaughtUp = false,
    } = options;
    const isImport = options.from !== undefined;
    return runMigration(context, {
      etcd,
      isImport,
      prefix,
      locks,
      overwrite,
      lowerRevision,
      untilCaughtUp,
    });
  },
});

/** Returns the connection options for the etcd cluster in --from or --to. @throws UsageError */
function etcdOptionsOf({ io, timeoutMs }: Context, options: MigrateOptions): EtcdClientOptions {
  const { from, to } = options;
  if ((from === undefined) === (to === undefined)) {
    throw new UsageError('specify the etcd endpoints with either --from or --to');
  }
  const flag = from === undefined ? '--to' : '--from';
  const endpoints = (from ?? to ?? '').split(',').map((endpoint) => endpoint.trim());
  const named = endpoints.filter((endpoint) => endpoint !== '');
  if (named.length === 0) {
    throw new UsageError(
      `${flag} contains no endpoints; use host:port, for example 127.0.0.1:2379`,
    );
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
