/**
 * The availability matrix: every lasting fault of one member, seen by every kind of client over
 * every route.
 */
import { present } from '../../support/versions.ts';
import type { Matrix } from '../runner/run-matrix.ts';
import { type Fault, type FaultName, faults } from './faults.ts';
import { browserLibraries, type Libraries } from './libraries.ts';
import { isReady } from './proxy.ts';
import { routes, Stage, type StageOptions } from './stage.ts';
import { Users } from './users.ts';

export const platforms = ['Node', 'browser'] as const;

export interface Cell extends Pick<StageOptions, 'route' | 'role'> {
  readonly fault: FaultName;
  readonly platform: (typeof platforms)[number];
}

export interface CellResult {
  /** The longest interruption of any program. */
  readonly longestMs: number;
  readonly locksLost: number;
  readonly failedCalls: number;
  readonly violations: readonly string[];
}

export const cells: readonly Cell[] = platforms.flatMap((platform) =>
  (Object.keys(faults) as FaultName[]).flatMap((fault) =>
    (['leader', 'follower'] as const).flatMap((role) =>
      routes.map((route) => ({ platform, fault, role, route })),
    ),
  ),
);

const defaultTtlMs = 10_000;
const observedMs = 30_000;

export function nameOf({ fault, role, route, platform }: Cell): string {
  return `${fault}, ${role}, ${route}, ${platform}`;
}

/** @param libraries default: the current ones for the cell's platform. */
export async function runCell(
  cell: Cell,
  seed: number,
  libraries?: Libraries,
): Promise<CellResult> {
  const own = libraries ?? (cell.platform === 'Node' ? present : await browserLibraries());
  const stage = await Stage.start({ ...cell, seed, libraries: own });
  try {
    const users = await Users.start(stage);
    await faults[cell.fault].inject(stage, stage.first);
    await users.observe(observedMs);
    const { interruptions, locksLost, failedCalls } = users;
    const violations = [
      ...judgeUsers(cell, users),
      ...(await judgeMembers(stage, faults[cell.fault])),
    ];
    return { longestMs: Math.max(...interruptions.values()), locksLost, failedCalls, violations };
  } finally {
    await stage.close();
  }
}

/**
 * A client that may lose its locks must still recover, which can include waiting for its old lease
 * to expire.
 */
function judgeUsers({ route, platform }: Cell, { interruptions, locksLost }: Users): string[] {
  const mayLoseLocks = route === 'TCP proxy' || platform === 'browser';
  const limitMs = mayLoseLocks ? 2 * defaultTtlMs : defaultTtlMs;
  const violations = [...interruptions]
    .filter(([, ms]) => ms > limitMs)
    .map(([name, ms]) => `${name} interrupted for ${Math.round(ms)} ms`);
  if (locksLost > 0 && !mayLoseLocks) violations.push(`${locksLost} locks lost`);
  return violations;
}

async function judgeMembers({ world, first }: Stage, { sparesVictim }: Fault): Promise<string[]> {
  const violations: string[] = [];
  for (const member of world.members) {
    const isSick = member === first && !sparesVictim;
    if ((await world.advanceUntil(isReady(world, member))) === isSick)
      violations.push(`${member.name} ${isSick ? 'passes' : 'fails'} /readyz`);
    if (isSick && world.leader === member) violations.push(`${member.name} is still the leader`);
  }
  return violations;
}

export const matrix: Matrix<Cell, CellResult> = {
  cells,
  nameOf,
  runCell,
  placeOf: (cell) => [`${cell.platform}: ${cell.fault}, ${cell.role}`, cell.route],
  summaryOf,
  legend: 'Longest interruption in seconds. L: a lock was lost. E: a call failed.',
};

function summaryOf(results: readonly CellResult[]): string {
  const seconds = Math.max(...results.map(({ longestMs }) => longestMs)) / 1_000;
  const lost = results.some(({ locksLost }) => locksLost > 0) ? ' L' : '';
  const errors = results.some(({ failedCalls }) => failedCalls > 0) ? ' E' : '';
  return `${seconds.toFixed(1)}${lost}${errors}`;
}
