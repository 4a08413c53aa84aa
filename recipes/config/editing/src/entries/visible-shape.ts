import { changedKinds, shapeOf, shapeText } from '@lockstep/config/internal';
import { leavesOf } from './type-tree.ts';

/** Returns a shape with only the names that a user may read, or undefined if there are none. */
export function visibleShape(
  text: string | undefined,
  mayRead: (name: string) => boolean,
): string | undefined {
  const shape = shapeOf(text);
  if (shape === undefined) return undefined;
  const names = changedKinds(shape.names, (name, kind) => (mayRead(name) ? kind : undefined));
  if (names.size === 0) return undefined;
  const visible = new Set(leavesOf(names).flatMap(({ path }) => path));
  const plainNames = shape.plainNames.filter((name) => visible.has(name));
  return shapeText({ ...shape, names, plainNames });
}
