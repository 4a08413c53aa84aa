import {
  defineCommand,
  group,
  type OptionsOf,
  readFileArgument,
  UsageError,
  waitTime,
} from '../../framework/index.ts';
import type { FleetLockTarget } from './fleetlock-call.ts';

const holderOptions = {
  '--url <url>': { help: 'server URL, without /v1/...', required: true },
  '--group <name>': { help: 'group that the slot belongs to', required: true },
  '--id <text>': { help: 'holder ID; use the same one for lock and unlock', required: true },
  '--token-file <file>': "file containing the group's token",
} as const;

export const fleetlock = group({
  name: 'fleetlock',
  summary: 'hold a slot while a job runs',
  place: 'extras',
  description:
    'Holds a slot on any FleetLock server while a job runs, just as a host does during a reboot.',
  commands: [
    defineCommand({
      usage: 'lock',
      summary: 'wait for a slot in a group',
      description:
        'Waits for a slot and holds it until "fleetlock unlock", even if the job exits first.',
      options: {
        ...holderOptions,
        '--wait <duration>': 'maximum time to wait (default: no limit)',
      },
      help: `
Exit codes: 0 slot acquired, 1 rejected (unknown group or invalid token), 2 no response within
--timeout, 121 no slot available within --wait. A job that is killed while waiting may still get a
slot, so always run "fleetlock unlock". To trust a private CA, set NODE_EXTRA_CA_CERTS.`,
      examples:
        'lockstep reboot fleetlock lock --url http://127.0.0.1:3333 --group jobs --id job-1 --wait 10m',
      async run(context, { wait, ...holder }) {
        const limit = waitTime(wait);
        const { callUntilDone } = await import('./fleetlock-call.ts');
        return callUntilDone(context, 'pre-reboot', await targetOf(holder), limit);
      },
    }),
    defineCommand({
      usage: 'unlock',
      summary: 'release a slot in a group',
      description: 'Releases the slot. Succeeds even if no slot is held.',
      options: holderOptions,
      examples:
        'lockstep reboot fleetlock unlock --url http://127.0.0.1:3333 --group jobs --id job-1',
      async run(context, holder) {
        const { callUntilDone } = await import('./fleetlock-call.ts');
        return callUntilDone(context, 'steady-state', await targetOf(holder), waitTime(undefined));
      },
    }),
  ],
});

async function targetOf(options: OptionsOf<typeof holderOptions>): Promise<FleetLockTarget> {
  const { group, id, tokenFile } = options;
  if (!/^[a-zA-Z0-9.-]+$/.test(group)) {
    throw new UsageError(
      `--group is ${JSON.stringify(group)}; it must consist of letters, digits, "." and "-"`,
    );
  }
  if (id.trim() === '') throw new UsageError('--id is empty; specify an ID for the slot holder');
  return { url: urlOf(options.url), group, id, token: await tokenOf(tokenFile) };
}

function urlOf(text: string): URL {
  try {
    const url = new URL(text);
    if (url.protocol === 'http:' || url.protocol === 'https:') return url;
  } catch {
    // Reported below.
  }
  throw new UsageError(
    `--url is ${JSON.stringify(text)}; it must be a URL such as http://127.0.0.1:3333`,
  );
}

async function tokenOf(file: string | undefined): Promise<string | undefined> {
  if (file === undefined) return undefined;
  const token = `${await readFileArgument(file, '--token-file')}`.trim();
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  throw new UsageError(
    `--token-file ${file} must contain a single word of printable ASCII characters`,
  );
}
