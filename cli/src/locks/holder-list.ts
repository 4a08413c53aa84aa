import type { LockHolder } from '@lockstep/locks';
import { table } from '../output/table.ts';
import type { Io } from '../shell/io.ts';
import { holderCell, holderName } from './holder-name.ts';

export interface HolderList<One extends LockHolder> {
  readonly holders: readonly One[];
  readonly waiting: readonly One[];
}

/** The column that differs between kinds of locks: the mode or the weight. */
export interface Column<One extends LockHolder> {
  readonly name: string;
  of(one: One): string;
}

export function holderLines<One extends LockHolder>(
  { holders, waiting }: HolderList<One>,
  { name, of }: Column<One>,
): string[] {
  const line = (one: One): string =>
    `  ${holderName(one)}, ${name} ${of(one)}, token ${one.token}, lease ${one.lease}`;
  return [
    ...holders.map(line),
    ...(waiting.length === 0 ? [] : [`${waiting.length} waiting, next first:`]),
    ...waiting.map(line),
  ];
}

export function holderTable<One extends LockHolder>(
  io: Io,
  { holders, waiting }: HolderList<One>,
  { name, of }: Column<One>,
): Promise<string> {
  const row = (place: string, one: One): string[] => [
    ...[place, holderCell(one), of(one)],
    ...[String(one.token), one.lease],
  ];
  return table(
    io,
    ['place', 'identity', name, 'token', 'lease'],
    [
      ...holders.map((one) => row('holder', one)),
      ...waiting.map((one, at) => row(String(at + 1), one)),
    ],
  );
}
