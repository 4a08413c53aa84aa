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
  {
    name: 'packages',
    kinds: ['package', 'program', 'entry', 'export', 'member', 'optional', 'word', 'arguments'],
    list: exportFacts,
  },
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

/** The members of types are a third of all lines. They have a file of their own, so that no file is large. */
const files = [
  { url: new URL('members.txt', import.meta.url), has: isMember },
  { url: new URL('surface.txt', import.meta.url), has: (fact: string) => !isMember(fact) },
];

function isMember(fact: string): boolean {
  return fact.startsWith('member ');
}

export function releasedSurface(): string[] {
  return files.flatMap(({ url }) => readFileSync(url, 'utf8').trimEnd().split('\n'));
}

export function writeReleasedSurface(facts: readonly string[]): void {
  for (const { url, has } of files) writeFileSync(url, `${facts.filter(has).join('\n')}\n`);
}
