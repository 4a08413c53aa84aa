import {
  defineCommand,
  durationMs,
  group,
  readFileArgument,
  wholeNumber,
  withPassword,
} from '../framework/index.ts';
import { formatBytes, hexHash } from './format-bytes.ts';
import { restore } from './restore.ts';

const serializableOption = {
  '--serializable': "save the member's local data without requiring a quorum",
};

export const snapshot = group({
  name: 'snapshot',
  summary: 'save, verify and restore backups',
  description: 'Saves, verifies and restores backups of the store.',
  commands: [
    defineCommand({
      usage: 'save <file>',
      summary: 'save a backup to a file',
      description:
        "Saves a member's entire state without blocking writes. The file appears only once it is " +
        'complete.',
      options: {
        '--force': 'overwrite an existing file',
        ...serializableOption,
      },
      examples: 'lockstep snapshot save backup.snap --force',
      async run(context, { file, ...options }) {
        const { confirmSaved, savedLine, saveSnapshot } = await import('./save.ts');
        const stop = new AbortController();
        const release = context.io.onStop(() =>
          stop.abort(new Error('interrupted; no file was written')),
        );
        try {
          const loggedIn = { ...context, auth: await withPassword(context.io, context.auth) };
          const saved = await saveSnapshot(loggedIn, file, { ...options, signal: stop.signal });
          await confirmSaved(loggedIn, saved);
          return { json: saved, text: [savedLine(saved)] };
        } finally {
          release();
        }
      },
    }),
    defineCommand({
      usage: 'schedule <directory>',
      summary: 'save and verify backups on a schedule',
      description:
        'Saves backups at a regular interval until stopped. Each file is read back to verify it ' +
        'before the oldest backups are deleted, unless the disk is full, in which case they are ' +
        'deleted first. Failed backups are retried.',
      options: {
        '--every <duration>': { help: 'interval between backups, such as 6h', default: '1d' },
        '--keep <count>': { help: 'number of backups to keep', default: '7' },
        '--once': 'save one backup and exit, for cron and timers',
        '--config <file>':
          'back up the member on this host that has this configuration, without logging in',
        ...serializableOption,
      },
      examples: 'lockstep snapshot schedule . --once --keep 14',
      async run(context, { directory, once = false, serializable = false, ...options }) {
        const everyMs = durationMs(options.every, '--every');
        const keep = wholeNumber(options.keep, '--keep', 1);
        const { saveOnSchedule } = await import('./schedule.ts');
        const dataDir = options.config === undefined ? undefined : await dataDirIn(options.config);
        return saveOnSchedule(context, { directory, everyMs, keep, once, serializable, dataDir });
      },
    }),
    defineCommand({
      usage: 'status <file>',
      summary: 'verify a backup and print a summary',
      description:
        'Verifies the checksums of a backup or an etcd snapshot, and prints its hash, revision, ' +
        'key count and size.',
      examples: `
lockstep snapshot save backup.snap --force
lockstep snapshot status backup.snap --output table`,
      table: true,
      async run(_, { file }) {
        const { backupStatus } = await import('@lockstep/server/backup');
        const status = backupStatus(file);
        const { hash, revision, keys, bytes } = status;
        const head = ['hash', 'revision', 'total keys', 'total size'];
        const cells = [hexHash(hash), String(revision), String(keys), formatBytes(bytes)];
        return { json: status, text: [cells.join(', ')], table: () => ({ head, rows: [cells] }) };
      },
    }),
    restore,
  ],
});

async function dataDirIn(config: string): Promise<string> {
  // Setup takes a missing file for an empty one, which here would back up the wrong member.
  await readFileArgument(config, '--config');
  const [{ dataDirOf }, { pathsBelow }] = await Promise.all([
    import('../setup/data-directory.ts'),
    import('../host-files/paths.ts'),
  ]);
  return dataDirOf({ ...pathsBelow('/'), member: config });
}
