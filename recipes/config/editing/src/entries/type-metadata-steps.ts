import { jsonText } from '@lockstep/client/internal';
import { describedFolder } from '@lockstep/client/internal/protocol';
import {
  emptyShape,
  foldersAbove,
  type Shape,
  shapeOf,
  shapeText,
  unknownKind,
} from '@lockstep/config/internal';
import { bytesOfText } from '../bytes.ts';
import { type Change, changeOf, type Difference } from '../diff/diff.ts';
import { textOf } from '../printable.ts';
import { byName, type Leaf, sectionsOf } from './entries.ts';
import { leavesOf, treeOf } from './type-tree.ts';

interface Transition {
  readonly last: Change;
  /** A placeholder for the metadata write in a batch, with its maximum possible size. */
  step: Change;
  readonly shape: Shape;
  readonly before: ReadonlyMap<string, Leaf>;
  readonly after: ReadonlyMap<string, Leaf>;
  readonly sections: ReadonlySet<string>;
  /** The names that must keep their old type, because their keys still have the old value. */
  readonly pending: Set<string>;
  isDone: boolean;
}

/**
 * Updates type metadata in steps across several transactions, so that every value has the correct
 * type throughout.
 */
export class TypeMetadataSteps {
  readonly #changes: readonly Change[];
  /** The metadata update in progress for each folder. */
  readonly #transitions = new Map<string, Transition>();

  constructor(changes: readonly Change[], metadataDiffs: readonly Difference[]) {
    this.#changes = changes;
    for (const difference of metadataDiffs) {
      const last = changeOf(difference);
      const [old, recent] = [difference.current?.valueBytes, difference.target?.value].map(
        (value) => value && shapeOf(textOf(value)),
      );
      const after = byName(leavesOf((recent ?? emptyShape).names));
      this.#transitions.set(describedFolder(textOf(last.key) ?? '') ?? '', {
        last,
        step: last,
        shape: recent ?? old ?? emptyShape,
        before: byName(leavesOf((old ?? emptyShape).names)),
        after,
        sections: new Set([...after.keys()].flatMap(sectionsOf)),
        pending: new Set(),
        isDone: false,
      });
    }
    for (const change of changes)
      for (const [{ pending }, name] of change.type === 'add' ? [] : this.#transitionsFor(change))
        pending.add(name);
    for (const transition of this.#transitions.values()) {
      const { last, pending, after } = transition;
      if (pending.size === 0) continue;
      const growth = [...pending].map((name) => jsonText(after.get(name)?.kind ?? '').length);
      const bytes = growth.reduce((sum, one) => sum + one, interimChangeOf(transition).bytes);
      transition.step = { ...last, bytes };
    }
  }

  /**
   * Returns the changes in write order, each grouped with the metadata writes that must be in the
   * same transaction.
   */
  groups(): Change[][] {
    const displaced: Change[][] = [];
    const others: Change[][] = [];
    for (const change of this.#changes) {
      const own = this.#transitionOf(change);
      const retyping = this.#transitionsFor(change);
      if (own !== undefined) others.push([own.step]);
      else if (change.type === 'delete')
        (retyping.some(isDisplaced) ? displaced : others).push([change]);
      else {
        // Write a value together with its metadata. A new key's type is already in place, unless
        // its name lingers in metadata that is deleted at the end.
        const due = retyping.filter(
          ([{ last }]) => change.type !== 'add' || last.type === 'delete',
        );
        others.push([change, ...due.map(([{ step }]) => step)]);
      }
    }
    const late = [...this.#transitions.values()].filter(({ pending }) => pending.size > 0);
    return [...displaced, ...others, ...late.map(({ step }) => [step])];
  }

  /**
   * Returns a batch's writes, replacing each metadata placeholder with its interim or final value.
   */
  take(batch: readonly Change[]): Change[] {
    for (const change of batch)
      for (const [{ pending }, name] of this.#transitionsFor(change)) pending.delete(name);
    return batch.flatMap((change) => {
      const transition = this.#transitionOf(change);
      if (transition === undefined) return change;
      if (transition.isDone) return [];
      transition.isDone = transition.pending.size === 0;
      return transition.isDone ? transition.last : interimChangeOf(transition);
    });
  }

  #transitionOf({ key }: Change): Transition | undefined {
    const folder = describedFolder(textOf(key) ?? '');
    return folder === undefined ? undefined : this.#transitions.get(folder);
  }

  /**
   * Returns the metadata updates that change this key's type, each with the key's name relative to
   * that folder.
   */
  #transitionsFor(change: Change): (readonly [Transition, string])[] {
    if (this.#transitions.size === 0) return [];
    const key = textOf(change.key) ?? '';
    return foldersAbove(`${key}.`).flatMap((folder) => {
      const [transition, name] = [this.#transitions.get(folder), key.slice(folder.length)];
      const [old, recent] = [transition?.before, transition?.after].map((leaves) =>
        jsonText(leaves?.get(name)?.kind ?? unknownKind),
      );
      return transition === undefined || old === recent ? [] : [[transition, name] as const];
    });
  }
}

/** Returns true for a value whose name becomes a section in the new metadata, or the reverse. */
function isDisplaced([{ after, sections }, name]: readonly [Transition, string]): boolean {
  return sections.has(name) || sectionsOf(name).some((one) => after.has(one));
}

function interimChangeOf({ last, shape, before, after, pending }: Transition): Change {
  const leaves = new Map(after);
  for (const name of pending) {
    const leaf = after.get(name) ?? before.get(name);
    if (leaf) leaves.set(name, { ...leaf, kind: before.get(name)?.kind ?? unknownKind });
  }
  const interim = bytesOfText(shapeText({ ...shape, names: treeOf(leaves.values()) }));
  return { ...last, type: 'change', bytes: interim.length, interim };
}
