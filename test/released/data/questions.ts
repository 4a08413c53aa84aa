/** The commands whose output for the stored data is compared. */
import { compactRevision, lastKey } from './stored-values.ts';

const prefix = (key: string, ...more: readonly string[]) => ['get', key, '--prefix', ...more];

/** Prints the events since the last compaction. */
export const watchQuestion = [
  ...['watch', 'config/', '--prefix', '--also', lastKey],
  ...['--rev', String(compactRevision + 1), '--prev-kv'],
];

export const memberQuestions: readonly (readonly string[])[] = [
  prefix(''),
  prefix('config/', '--rev', String(compactRevision)),
  prefix('config/', '--rev', String(compactRevision + 3)),
  prefix('config/', '--rev', String(compactRevision - 1)),
  ['lease', 'list'],
  ['lease', 'timetolive', '7', '--keys'],
  ['member', 'list'],
  ['alarm', 'list'],
  ['auth', 'status'],
  ['inspect', 'lock', 'locks/nightly'],
  ['inspect', 'rwlock', 'locks/catalog'],
  ['inspect', 'rwlock', 'locks/prices'],
  ['inspect', 'semaphore', 'locks/gpu'],
  ['inspect', 'election', 'elections/billing'],
  ['inspect', 'election', 'elections/reports'],
  ['inspect', 'election', 'jobs/cleanup'],
  ['jobs'],
  ['jobs', 'jobs/history'],
  ['jobs', 'jobs/command'],
  ['history', 'config/', '--prefix'],
  ['reboot', 'status'],
  ['reboot', 'groups', 'get'],
  ['reboot', 'fleet', 'get'],
  ['reboot', 'history'],
  ['reboot', 'history', '--host', 'failed'],
];

export const updateQuestions: readonly (readonly string[])[] = [
  ['reboot', 'status'],
  ['reboot', 'groups', 'get'],
  ['reboot', 'history'],
];

export const jobQuestions: readonly (readonly string[])[] = [
  ['jobs', 'jobs/stopping'],
  ['jobs', 'jobs/claimed'],
  // Tests set their clock to the time in this output.
  ['reboot', 'status'],
];

export const userQuestions: readonly (readonly string[])[] = [
  prefix(''),
  ['auth', 'status'],
  ['user', 'list'],
  ['user', 'get', 'reader'],
  ['user', 'get', 'writer'],
  ['role', 'list'],
  ['role', 'get', 'reading'],
  ['role', 'get', 'writing'],
];

export const settingsQuestions: readonly (readonly string[])[] = [
  prefix(''),
  prefix('app/', '--rev', '2'),
  ['history', '', '--prefix', '--limit', '100'],
  ['history', 'app/db/port'],
  ['revert', 'app/', '--rev', '2', '--dry-run'],
  ['schema', 'list'],
  ['schema', 'get', 'app/'],
];

/** The time of a gateway cannot be set, and the state of a fleet depends on the time. */
export const gatewayQuestions = [
  ...memberQuestions.filter(([command]) => command !== 'reboot'),
  ...userQuestions.filter(([command]) => command !== 'get'),
];

/** Commands for a new member, first with text and then with JSON output. */
export const newMemberQuestions: readonly (readonly string[])[] = ['simple', 'json'].flatMap(
  (output) =>
    `
    put a 1
    put a 2 --prev-kv
    put b 3
    get a
    get a --print-value-only
    get a --prefix --keys-only
    get a --prefix --count-only
    get missing
    get a --rev 99
    del a --prev-kv
    del missing
    lease grant 600 --id 7
    put c 4 --lease 7
    lease list
    lease revoke 7
    lease revoke 7
    compact 4
    get b --rev 1
    role add reading
    role grant-permission reading read b
    role get reading
    role list
    user add reader --no-password
    user grant-role reader reading
    user get reader
    user list
    user delete reader
    role delete reading
    auth status
    alarm list
    semaphore resize gpu 3
    no-such-verb`
      .trim()
      .split('\n')
      .map((line) => [...line.trim().split(' '), '--output', output]),
);

export const clusterQuestions: readonly (readonly string[])[] = [
  prefix(''),
  ['member', 'list'],
  ['lease', 'list'],
  ['alarm', 'list'],
];
