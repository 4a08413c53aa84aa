import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { type Fault, faultKinds, planOf, type SimPlan } from '../plan.ts';

/** The simulations in `worlds.ts`. */
export const worldNames = [
  'locks', // services that contend for locks, and holders that block or outlast a restart
  'fifo', // busy locks, whose overload policy must serve whatever a plain queue serves
  'overload', // a mutex at three times its capacity, and a semaphore with a backlog
  'elections', // leaders that block, or whose jobs fail or hang
  'jobs', // rolling deploys, blocked event loops, outages and restores
  'restarts', // a restarted `LiveDocument` beside one that was only disconnected
  'fleet', // hosts that crash or are cloned
  'application', // services that fail during drains
  'months', // versions with delayed failures
  'updates', // bad packages and kernels, operators and autoscalers
  'liveness', // weeks in which good updates must arrive without a command
  'backends', // rollouts behind a model of HAProxy
  'deploys', // good, bad and interrupted runs during a kernel rollout
  'incidents', // outages, crashing canaries and full disks, judged by the webhook's messages
  'watches', // paced deliveries to watches that start, stall and end
  'disks', // disk rollbacks
  'mistakes', // an operator who wipes, restores or recovers the wrong member
  'gateway', // gateways in front of an unreliable etcd
] as const;

export type WorldName = (typeof worldNames)[number];

export interface MatrixCommand {
  readonly type: 'availability' | 'overload';
  readonly filters: readonly string[];
  readonly first: number;
  readonly seeds: number;
}

export type SimCommand =
  | { readonly type: 'replay'; readonly plan: SimPlan; readonly timeline: string | undefined }
  | {
      readonly type: 'swarm';
      readonly first: number;
      readonly seeds: number;
      readonly minutes: number;
      readonly changes: Partial<SimPlan>;
      readonly workers: number;
    }
  | {
      readonly type: 'world';
      readonly world: WorldName;
      readonly first: number;
      readonly seeds: number;
      readonly minutes: number;
    }
  | MatrixCommand
  | { readonly type: 'planted'; readonly names: readonly string[]; readonly workers: number };

export class OptionError extends Error {
  override readonly name = 'OptionError';
}

export const usage = `npm run sim -- --seed N [--timeline FILE.html]      replay a seed and print its trace
npm run sim -- --seeds COUNT | --minutes M [--from N]   run many seeds on all cores
npm run sim -- --world ${worldNames.join('|')} --seeds COUNT | --minutes M [--from N]   run many seeds of locks, elections, fleets or gateways
npm run sim -- --availability [WORD...] [--seeds COUNT] [--from N]   measure clients while a fault lasts, in cells whose names contain every word
npm run sim -- --overload [WORD...] [--seeds COUNT] [--from N]       measure locks at three times their capacity, likewise
npm run sim -- --planted [NAME...]                      plant bugs in the production code and check that they are detected
with --seed, --seeds and --minutes also:
  --without ${faultKinds.map(wordOf).join(',')}
  --fault-phase MS  duration of the fault phase in simulated milliseconds (alias: --torment)
  --clients N       number of clients
with --seeds, --minutes and --planted also:
  --workers N       number of processes`;

const seedsWithoutWords = 100;
const workersMax = 64;
const clientsMax = 100;
/** Longer runs would exceed the maximum number of events. */
const faultPhaseMsMax = 600_000;
const unbounded = 1_000_000_000;

const options = {
  seed: { type: 'string' },
  seeds: { type: 'string' },
  minutes: { type: 'string' },
  from: { type: 'string' },
  without: { type: 'string' },
  'fault-phase': { type: 'string' },
  torment: { type: 'string' },
  clients: { type: 'string' },
  timeline: { type: 'string' },
  planted: { type: 'boolean' },
  availability: { type: 'boolean' },
  overload: { type: 'boolean' },
  world: { type: 'string' },
  workers: { type: 'string' },
} as const;

type Name = keyof typeof options;

const allowedWith: Readonly<Record<SimCommand['type'], readonly Name[]>> = {
  replay: ['seed', 'without', 'fault-phase', 'torment', 'clients', 'timeline'],
  swarm: ['seeds', 'minutes', 'from', 'without', 'fault-phase', 'torment', 'clients', 'workers'],
  world: ['world', 'seeds', 'minutes', 'from'],
  planted: ['planted', 'workers'],
  availability: ['availability', 'seeds', 'from'],
  overload: ['overload', 'seeds', 'from'],
};

/**
 * Parses the arguments after `npm run sim --`.
 * @throws {OptionError} for unknown options, values out of range, and options that exclude each
 * other.
 */
export function parseSimOptions(words: readonly string[]): SimCommand {
  const { values, positionals } = parsed(words);
  const type = typeOf(values);
  for (const name of Object.keys(values) as Name[]) {
    if (!allowedWith[type].includes(name)) throw new OptionError(misplaced(name, type));
  }
  const [stray] = positionals;
  const isMatrix = type === 'availability' || type === 'overload';
  if (type !== 'planted' && !isMatrix && stray !== undefined) {
    throw new OptionError(`unexpected argument "${stray}"; options begin with --`);
  }
  const number = (name: Name, least: number, most: number, otherwise: number): number => {
    const text = values[name];
    return typeof text === 'string' ? wholeNumber(name, text, { least, most }) : otherwise;
  };
  const workers = number('workers', 1, workersMax, availableParallelism());
  if (type === 'planted') return { type, names: positionals, workers };
  const faultPhase = values['fault-phase'] === undefined ? 'torment' : 'fault-phase';
  const changes: Partial<SimPlan> = {
    ...(values.without === undefined ? {} : { without: faultsOf(values.without) }),
    ...(values[faultPhase] === undefined
      ? {}
      : { faultPhaseMs: number(faultPhase, 1, faultPhaseMsMax, 0) }),
    ...(values.clients === undefined ? {} : { clients: number('clients', 1, clientsMax, 0) }),
  };
  if (type === 'replay') {
    const seed = number('seed', 0, Number.MAX_SAFE_INTEGER, 0);
    return { type, plan: planOf(seed, changes), timeline: htmlFile(values.timeline) };
  }
  const byTime = values.minutes !== undefined && values.seeds === undefined;
  const many = {
    first: number('from', 0, Number.MAX_SAFE_INTEGER - unbounded, 1),
    seeds: number('seeds', 1, unbounded, byTime ? unbounded : seedsWithoutWords),
    minutes: number('minutes', 1, 100_000, 100_000),
  };
  if (isMatrix)
    return {
      type,
      filters: positionals,
      first: many.first,
      seeds: number('seeds', 1, unbounded, 1),
    };
  if (type === 'world') return { type, world: worldOf(values.world ?? ''), ...many };
  return { type, ...many, changes, workers };
}

function typeOf(values: Readonly<Partial<Record<Name, string | boolean>>>): SimCommand['type'] {
  if (values.planted === true) return 'planted';
  if (values.availability === true) return 'availability';
  if (values.overload === true) return 'overload';
  if (values.world !== undefined) return 'world';
  return values.seed === undefined ? 'swarm' : 'replay';
}

function worldOf(name: string): WorldName {
  const world = worldNames.find((one) => one === name);
  if (world !== undefined) return world;
  throw new OptionError(`invalid --world "${name}"; valid values are ${worldNames.join(', ')}`);
}

/** Returns the command that replays a plan; defaults are omitted. */
export function commandOf(plan: SimPlan): string {
  const usual = planOf(plan.seed);
  const words = [`--seed ${plan.seed}`];
  if (plan.without.length > 0) words.push(`--without ${plan.without.map(wordOf).join(',')}`);
  if (plan.faultPhaseMs !== usual.faultPhaseMs) words.push(`--fault-phase ${plan.faultPhaseMs}`);
  if (plan.clients !== usual.clients) words.push(`--clients ${plan.clients}`);
  return `npm run sim -- ${words.join(' ')}`;
}

function parsed(words: readonly string[]) {
  try {
    return parseArgs({ args: [...words], options, allowPositionals: true });
  } catch (error) {
    throw new OptionError((error as Error).message);
  }
}

/** The options that select each command. */
const selectors: Readonly<Record<SimCommand['type'], string>> = {
  replay: '--seed',
  swarm: '--seeds or --minutes',
  world: '--world',
  planted: '--planted',
  availability: '--availability',
  overload: '--overload',
};

function misplaced(name: Name, type: SimCommand['type']): string {
  const right = (Object.keys(allowedWith) as SimCommand['type'][])
    .filter((one) => allowedWith[one].includes(name))
    .map((one) => selectors[one]);
  return `--${name} cannot be used with ${selectors[type]}; it requires ${right.join(' or ')}`;
}

function wholeNumber(name: string, text: string, range: { least: number; most: number }): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= range.least && value <= range.most) return value;
  throw new OptionError(
    `invalid --${name} "${text}"; use an integer from ${range.least} to ${range.most}`,
  );
}

/** Returns a fault as it is written on the command line, with dashes instead of spaces. */
function wordOf(fault: Fault): string {
  return fault.replaceAll(' ', '-');
}

function faultsOf(text: string): Fault[] {
  const chosen = text.split(',').map((word) => {
    const fault = faultKinds.find((one) => wordOf(one) === word.trim().replaceAll(' ', '-'));
    if (fault !== undefined) return fault;
    throw new OptionError(
      `unknown fault "${word}" in --without; valid faults are ${faultKinds.map(wordOf).join(', ')}`,
    );
  });
  return faultKinds.filter((fault) => chosen.includes(fault));
}

function htmlFile(path: string | undefined): string | undefined {
  if (path === undefined || /\.html?$/.test(path)) return path;
  throw new OptionError(`invalid --timeline "${path}"; the file name must end in .html`);
}
