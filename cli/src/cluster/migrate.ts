import type { EtcdClientOptions, EtcdUser } from '@lockstep/server/internal/migration';
import {
  type Context,
  type Io,
  type OptionsOf,
  readTlsFiles,
  UsageError,
  verb,
} from '../shell/index.ts';

const migrateOptions = {
  '--from <list>': 'endpoints of the etcd cluster to copy from, comma-separated host:port',
  '--to <list>': 'endpoints of the etcd cluster to copy to',
  '--prefix <prefix>': { help: "prefix of the keys to copy; '' for all keys", required: true },
  '--until-caught-up': 'exit as soon as source and target are equal, without Ctrl-C',
  '--overwrite': 'replace or delete keys of the target that differ from the source',
  '--locks <handling>': {
    help: 'if locks are held at the source: refuse, wait for their release, or copy them',
    choices: ['refuse', 'wait', 'copy'],
    default: 'refuse',
  },
  '--lower-revision': 'accept a target with a lower revision; clients must then be restarted',
  '--etcd-cacert <file>': 'CA certificates to verify the etcd cluster; enables TLS',
  '--etcd-cert <file>': 'client certificate for the etcd cluster',
  '--etcd-key <file>': 'private key of --etcd-cert',
  '--etcd-user <name:password>': 'user of the etcd cluster (LOCKSTEP_ETCD_USER)',
} as const;

type MigrateOptions = OptionsOf<typeof migrateOptions>;

export const migrate = verb({
  usage: 'migrate',
  summary: 'copy keys from or to a running etcd cluster',
  place: 'extras',
  description:
    'Copies all keys with a prefix, and their leases, from a running etcd cluster to this ' +
    'cluster (see --endpoints) or back, and then copies changes. When no client writes to ' +
    'the source any more, press Ctrl-C: the command compares source and target, and exits ' +
    'with 0 if they are equal and clients can switch. To resume after an interruption, run ' +
    'it again. With --to and without --lower-revision, the etcd loses the history of all its keys.',
  options: migrateOptions,
  examples: `
# copy from the etcd cluster at port 4379, and exit
lockstep migrate --from 127.0.0.1:4379 --prefix app/ --until-caught-up
# copy to the etcd cluster, and replace keys that differ
lockstep migrate --to 127.0.0.1:4379 --prefix app/ --until-caught-up --overwrite`,
  async run(context, options) {
    context.io.dropUnwritable();
    const etcd = etcdOf(context, options);
    const { runMigration } = await import('./migration.ts');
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
