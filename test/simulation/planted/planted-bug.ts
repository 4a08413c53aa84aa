import { readFileSync } from 'node:fs';
import type { WorldName } from '../runner/sim-options.ts';

export interface Edit {
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/**
 * A realistic bug: production source with one replacement, or with several if more than one check
 * covers the same error.
 */
export interface PlantedBug {
  readonly name: string;
  readonly edits: readonly Edit[];
  /** Describes the effect in one sentence. */
  readonly effect: string;
  /** The world whose checks detect the bug. Default: the simulator of the store. */
  readonly world?: WorldName;
  /** Parts of the messages of the checks that must all fail. Default: any one check. */
  readonly breaks?: readonly string[];
  /** A check must fail within this many seeds, starting at `firstSeed`. */
  readonly seeds: number;
  /** Skips seeds that take long and are known not to reveal the bug. Default: 1. */
  readonly firstSeed?: number;
  /** The value at which the counters of all its seeds start. Default: 0. */
  readonly counterStart?: number;
}

/** The source has changed, and the bug's edits no longer match. */
export class PatchError extends Error {
  override readonly name = 'PatchError';
}

export interface PatchedModule {
  readonly url: string;
  readonly source: string;
}

/**
 * Returns the modules of a bug with its edits applied.
 * @throws {PatchError} unless each text to replace occurs exactly once.
 */
export function patchedModules({ name, edits }: PlantedBug): PatchedModule[] {
  const sources = new Map<string, string>();
  for (const { file, find, replace } of edits) {
    const parts = (sources.get(file) ?? sourceOf(file, name)).split(find);
    const times = parts.length - 1;
    if (times !== 1) {
      throw new PatchError(
        `${name}: the text to replace occurs ${times} times in ${file} instead of once`,
      );
    }
    sources.set(file, parts.join(replace));
  }
  return [...sources].map(([file, source]) => ({ url: urlOf(file).href, source }));
}

function sourceOf(file: string, bug: string): string {
  try {
    return readFileSync(urlOf(file), 'utf8');
  } catch {
    throw new PatchError(`${bug}: ${file} does not exist`);
  }
}

function urlOf(file: string): URL {
  return new URL(`../../../${file}`, import.meta.url);
}
