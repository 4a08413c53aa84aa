import { builtCommand } from '../support/processes/built-command.ts';
import type { System } from './clusters.ts';
import { comparedCommand } from './compared-release.ts';
import { etcd } from './etcd.ts';
import { lockstep, lockstepProgram } from './lockstep.ts';
import { isMeasured, type Options } from './options.ts';

export interface ComparedSystem {
  readonly name: 'etcd' | 'released' | 'lockstep';
  readonly system: System;
  /** The start of a command line of its client. */
  readonly client: readonly [string, ...string[]];
}

/** Returns the stores that the options name. The release is built as it was shipped. */
export async function comparedSystems(options: Options): Promise<ComparedSystem[]> {
  const ours = (name: ComparedSystem['name'], command: string): ComparedSystem => ({
    name,
    system: lockstep([], command),
    client: lockstepProgram([], command),
  });
  const released = options.released ? await comparedCommand() : '';
  const all: ComparedSystem[] = [
    { name: 'etcd', system: etcd(options.etcd), client: [`${options.etcd}ctl`] },
    ours('released', released),
    ours('lockstep', builtCommand),
  ];
  return all.filter(({ name }) => isMeasured(name, options));
}
