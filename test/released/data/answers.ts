/** The output of the released command for stored data, and functions that compare the output of another version. */
import { createHash } from 'node:crypto';

export interface Answer {
  readonly args: readonly string[];
  readonly code: number | null;
  /** The JSON document or text of each line. */
  readonly documents: readonly unknown[];
}

/** A call with a client id and sequence number, and its first reply. A repeated call must get the same reply. */
export interface OnceCall {
  readonly method: string;
  readonly params: object;
  readonly status: number;
  readonly reply: unknown;
}

export interface Expected {
  readonly answers: readonly Answer[];
  readonly onceCalls: readonly OnceCall[];
}

/** Fields that differ after each start of a member, as the first two words of a command and a field. */
const changing = [
  /: header\.term$/,
  // The remaining seconds of a lease.
  /: (holder\.)?ttl$/,
  /^reboot status: at$/,
  // Sentences for people.
  /^reboot status: .*\.message$/,
  /^jobs.*: problems\.(summary|detail)$/,
  /^member list: (client|peer)Address$/,
];

/** Phrases in the problems of `reboot status` that were reworded after 1.3.0, and their replacements. */
const rewordings: readonly (readonly [RegExp, string])[] = [
  [/^a check is red/, 'a check is failing'],
  [/asks to be this host/, 'claims to be this host'],
  [/^correct the host/, 'fix the host'],
  [/^find out why, and then:/, 'investigate, then run:'],
  [
    /hosts take a newer version by themselves; after any other repair:/,
    'a newer version will roll out automatically; to retry this one, run:',
  ],
  [/(its replacement|the host is gone):/g, '$1, run:'],
  [
    /^it counts as up when its checks have stayed green/,
    'it will count as up once its checks have passed for the soak period',
  ],
  [/^it has waited too long for its reboot/, 'it has been waiting too long to reboot'],
  [/gives no sign of life/, 'is not responding'],
  [/^lockstep reboot groups set/, 'to declare it, run: $&'],
  [
    /^look at its console, and only if it cannot come back:/,
    'check its console, and only if it cannot be recovered, run:',
  ],
  [/so its messages wait/, 'so messages are queued'],
  [
    /the state directory of its agent, and run (\S+); or set --id/,
    "the agent's state directory, then run $1 (or set --id instead)",
  ],
  [
    /^repair it, and then try it, or set another:/,
    'fix the webhook, then test or replace it with:',
  ],
  [/^start it, or if it is gone:/, 'start the agent, or if the host is gone, run:'],
  [
    /^the agent of (\S+) cannot read HAProxy's page/,
    "the agent on $1 is too old to read HAProxy's stats page",
  ],
  [/^the group (\S+) is stopped, since/, 'the rollout in group $1 is halted:'],
  [/failed with the update to/, 'failed on the update to'],
  [/repair the hosts, and then:/, 'fix the hosts, then run:'],
  [/^the group (\S+) is not declared/, 'group $1 is not declared'],
  [/^the host is removed at/, 'the host will be removed at'],
  [
    /^the limit (\d+) counts as 1, (.*); to confirm it:/,
    'the limit of $1 is treated as 1 $2; to confirm it, run:',
  ],
  [
    /^the (machine .*) has the same id, so nothing reboots or counts it/,
    '$1 has the same ID, so it is neither rebooted nor counted',
  ],
  [/^upgrade that agent, and restart it/, 'upgrade and restart that agent'],
];

/** Returns the current wording of a message that a release printed. Stored text is not affected. */
function reworded(path: string, value: unknown): unknown {
  if (typeof value !== 'string' || !/\.(problems\.\d+\.(why|cure)|heldBack)$/.test(path))
    return value;
  return rewordings.reduce((text, [before, after]) => text.replace(before, after), value);
}

/**
 * Returns a stored problem as it is reported today. Version 1.3.0 asked for an operator for blocks
 * that hold nobody back, and for a host that has only just been taken out of rotation.
 */
function withoutFalseAlarm(expected: Readonly<Record<string, unknown>>): object {
  const isFalseAlarm =
    (expected.kind === 'version-stopped' && ['libbad=2', 'v9'].includes(`${expected.version}`)) ||
    (expected.kind === 'red' && expected.why === 'HAProxy shows it as MAINT');
  return isFalseAlarm ? { ...expected, needsPerson: false } : expected;
}

/** Version 1.3.0 did not say that the rollout waits for a failed host that still holds its slot. */
function withRepairStep(expected: Readonly<Record<string, unknown>>): typeof expected {
  const [host] = /^(failed|half-installed)\.example(?= has failed)/.exec(`${expected.why}`) ?? [];
  if (expected.kind !== 'version-stopped' || host === undefined) return expected;
  const cure = `fix ${host} first, because a failed host keeps its slot; ${expected.cure}`;
  return { ...expected, cure };
}

/** A JSON reviver for the output of 1.3.0 and earlier. Later releases already report problems this way. */
export function withCurrentProblems(_name: string, value: unknown): unknown {
  return isObject(value) ? withoutFalseAlarm(withRepairStep(value)) : value;
}

/** A JSON reviver that drops a job pause's empty `ignoredBy`, which releases up to 1.8.0 printed. */
export function withoutRemovedFields(name: string, value: unknown): unknown {
  return name === 'ignoredBy' && Array.isArray(value) && value.length === 0 ? undefined : value;
}

/** Returns the arguments of a command for a member. The default output is JSON. */
export function commandLine(
  args: readonly string[],
  address: string,
  login: readonly string[] = [],
): string[] {
  const output = args.includes('--output') ? [] : ['--output', 'json'];
  return [...args, ...login, '--endpoints', address, ...output];
}

/** Parses each line of the output. In JSON, long strings are replaced by their length and hash. */
export function documentsIn(stdout: string): unknown[] {
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map(documentOf);
}

function documentOf(line: string): unknown {
  try {
    return JSON.parse(line, (_, value) =>
      typeof value === 'string' && value.length > textMax ? hashOf(value) : value,
    );
  } catch {
    return line;
  }
}

const textMax = 500;

function hashOf(text: string): string {
  return `${text.length} characters, SHA-256 ${createHash('sha256').update(text).digest('hex')}`;
}

/** Returns a sentence for each expected field that is missing or different. Additional fields are allowed. */
export function differences(
  { args, code, documents }: Answer,
  actual: Omit<Answer, 'args'>,
  alsoChanging: readonly RegExp[] = [],
): string[] {
  const line = args.join(' ');
  if (actual.code !== code) return [`${line}: exit code ${actual.code} and not ${code}`];
  const ignored = [...changing, ...alsoChanging];
  return fieldDifferences(documents, actual.documents, '').flatMap(({ path, sentence }) => {
    const names = path.split('.').filter((name) => !/^\d+$/.test(name));
    const field = `${args.slice(0, 2).join(' ')}: ${names.join('.')}`;
    return ignored.some((pattern) => pattern.test(field)) ? [] : [`${line}: ${path} ${sentence}`];
  });
}

export function differencesOfCall(
  { method, params, status, reply }: OnceCall,
  actualStatus: number,
  actual: unknown,
  alsoChanging?: readonly RegExp[],
): string[] {
  const expected = { args: [method, JSON.stringify(params)], code: status, documents: [reply] };
  return differences(expected, { code: actualStatus, documents: [actual] }, alsoChanging);
}

interface Difference {
  /** Field names and array indexes, separated by dots. */
  readonly path: string;
  readonly sentence: string;
}

function fieldDifferences(expected: unknown, actual: unknown, path: string): Difference[] {
  if (Array.isArray(expected) && Array.isArray(actual)) {
    if (expected.length !== actual.length) {
      return [{ path, sentence: `has ${actual.length} entries and not ${expected.length}` }];
    }
    return expected.flatMap((entry, at) => fieldDifferences(entry, actual[at], below(path, at)));
  }
  if (isObject(expected) && isObject(actual)) {
    return Object.entries(expected).flatMap(([name, value]) =>
      fieldDifferences(value, actual[name], below(path, name)),
    );
  }
  if (expected === actual || reworded(path, expected) === actual) return [];
  return [{ path, sentence: `is ${shown(actual)} and not ${shown(expected)}` }];
}

function below(path: string, name: string | number): string {
  return path === '' ? String(name) : `${path}.${name}`;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function shown(value: unknown): string {
  return (JSON.stringify(value) ?? 'missing').slice(0, 120);
}
