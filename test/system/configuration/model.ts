/**
 * Commands on the document `m/` with the sections `a` and `b`, and what they do to a JSON value.
 */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';

export interface Tree {
  [name: string]: unknown;
}

/** `part` has permissions on the sections only. `reader` may also read the document's types. */
export type User = 'root' | 'part' | 'reader';
type Section = 'a' | 'b';

export type Step = { readonly user: User; readonly at: Section } & (
  | { readonly verb: 'import' | 'import all'; readonly tree: Tree; readonly deletes: boolean }
  | { readonly verb: 'copy'; readonly deletes: boolean }
  | { readonly verb: 'put' | 'rename' | 'revert' | 'revert all' | 'undo'; readonly pick: number }
);

const scalar = fc.constantFrom('1', 1, 'true', true, 'red', ['1']);
const treeOf = (value: fc.Arbitrary<unknown>): fc.Arbitrary<Tree> =>
  fc
    .dictionary(fc.constantFrom('p', 'q', 'r', 'x.io/y'), value, {
      minKeys: 1,
      maxKeys: 3,
      noNullPrototype: true,
    })
    // Only a type in doubt stops the user `part`, who cannot see that this is one name.
    .filter((one) => !JSON.stringify(one['x.io/y'] ?? '').includes('red'));
export const tree = treeOf(fc.oneof(scalar, scalar, scalar, treeOf(scalar)));

export function steps(users: readonly User[]): fc.Arbitrary<Step[]> {
  const who = { user: fc.constantFrom(...users), at: fc.constantFrom('a', 'b') };
  const root = { ...who, user: fc.constant('root') };
  const [deletes, pick] = [fc.boolean(), fc.nat(5)];
  const step = fc.oneof(
    fc.record({ ...who, verb: fc.constant('import'), tree, deletes }),
    fc.record({ ...root, verb: fc.constant('import all'), tree, deletes }),
    fc.record({ ...who, verb: fc.constant('copy'), deletes }),
    fc.record({ ...who, verb: fc.constantFrom('put', 'rename'), pick }),
    fc.record({ ...who, verb: fc.constantFrom('put', 'rename', 'revert', 'undo'), pick }),
    fc.record({ ...root, verb: fc.constantFrom('revert all', 'undo'), pick }),
  );
  return fc.array(step, { minLength: 1, maxLength: 7, size: 'max' });
}

export interface Moment {
  readonly revision: number;
  readonly document: Record<Section, Tree>;
}

export interface Command {
  readonly words: readonly string[];
  readonly file?: Tree;
  /** Undefined if a name would be both a value and a section. */
  readonly section: Tree | undefined;
  /** The other section, if it changes. */
  readonly other?: Tree;
}

export function isTree(value: unknown): value is Tree {
  return value?.constructor === Object;
}

/** @param past the moments after each change so far. */
export function commandOf(step: Step, past: readonly Moment[]): Command | undefined {
  const { at } = step;
  const { document, revision } = past.at(-1) as Moment;
  const [folder, other] = [`m/${at}/`, at === 'a' ? 'b' : 'a'] as const;
  const now = document[at];
  if ('deletes' in step) {
    const flags = step.deletes
      ? ['--yes', '--delete']
      : step.verb === 'copy'
        ? ['--yes']
        : ['--yes', '--merge'];
    const brought = step.verb === 'copy' ? document[other] : step.tree;
    const section = step.deletes ? brought : merge(now, brought);
    if (step.verb === 'copy') return { words: ['copy', `m/${other}/`, folder, ...flags], section };
    if (step.verb === 'import') return { words: [folder, ...flags], file: brought, section };
    return { words: ['m/', ...flags], file: { ...document, [at]: brought }, section };
  }
  const names = Object.keys(now);
  const name = names[step.pick % names.length] ?? '';
  const then = past[step.pick % past.length] as Moment;
  const value = now[name];
  switch (step.verb) {
    case 'put': {
      const section = { ...now, [name]: typeof value === 'string' ? '7' : 7 };
      return isTree(value) ? undefined : { words: ['put', folder + name, '7'], section };
    }
    case 'rename': {
      const next = `n${past.length}`;
      const pairs = names.map((one) => [one === name ? next : one, now[one]]);
      const words = ['rename', folder + name, folder + next, '--yes'];
      if (!isTree(value)) words.push('--exact');
      return name.includes('/') ? undefined : { words, section: Object.fromEntries(pairs) };
    }
    case 'revert':
      return {
        words: ['revert', folder, `--rev=${then.revision}`, '--yes'],
        section: then.document[at],
      };
    case 'revert all': {
      const words = ['revert', 'm/', `--rev=${then.revision}`, '--yes'];
      return { words, section: then.document[at], other: then.document[other] };
    }
    case 'undo': {
      const section = past.at(-2)?.document[at] ?? now;
      const words = ['revert', folder, `--change=${revision}`, '--yes'];
      return isDeepStrictEqual(section, now) ? undefined : { words, section };
    }
  }
}

/**
 * Names of both take their places in the new order. A new name stands before its next known one.
 */
function merge(old: Tree, recent: Tree): Tree | undefined {
  const common = Object.keys(recent).filter((name) => name in old);
  const names = Object.keys(old).map((name) => (name in recent ? (common.shift() ?? '') : name));
  let next = names.length;
  for (const name of Object.keys(recent).reverse()) {
    if (name in old) next = names.indexOf(name);
    else names.splice(next, 0, name);
  }
  const all: Tree = {};
  for (const name of names) {
    const [left, right] = [old[name], recent[name]];
    if (left !== undefined && right !== undefined && isTree(left) !== isTree(right))
      return undefined;
    all[name] = isTree(left) && isTree(right) ? merge(left, right) : (right ?? left);
  }
  return all;
}
