import { readFileSync, writeFileSync } from 'node:fs';
import { commandFacts } from './command.ts';
import { eventFacts } from './events.ts';
import { exportFacts } from './exports.ts';
import { protocolFacts } from './protocol.ts';
import { serverFacts } from './servers.ts';
import { settingFacts } from './settings.ts';

/** A part of the public surface, for example the exports of all packages. */
export interface Subject {
  readonly name: string;
  /** The first words of the lines in this part, such as `flag` in `flag lockstep put --lease`. */
  readonly kinds: readonly string[];
  readonly list: () => Promise<readonly string[]> | readonly string[];
}

export const subjects: readonly Subject[] = [
  { name: 'packages', kinds: ['package', 'program', 'entry', 'export'], list: exportFacts },
  { name: 'protocol', kinds: ['error', 'param'], list: protocolFacts },
  {
    name: 'command',
    kinds: ['verb', 'flag', 'flag-value', 'choice', 'operands', 'exit-code', 'topic'],
    list: commandFacts,
  },
  { name: 'log', kinds: ['event'], list: eventFacts },
  { name: 'settings', kinds: ['variable', 'config-key'], list: settingFacts },
  {
    name: 'servers',
    kinds: [
      'route',
      'metrics-listen-route',
      'fleetlock-route',
      'method',
      'grpc',
      'metric',
      'reboot-metric',
    ],
    list: serverFacts,
  },
];

const file = new URL('surface.txt', import.meta.url);

export function releasedSurface(): string[] {
  return readFileSync(file, 'utf8').trimEnd().split('\n');
}

export function writeReleasedSurface(facts: readonly string[]): void {
  writeFileSync(file, `${facts.join('\n')}\n`);
}
