/**
 * A folder's keys can be described by several imports. After `import all.yaml app/` and
 * `import db.yaml app/db/`, both `app/` and `app/db/` have type metadata, and a reader of either
 * folder needs one shape.
 */

import { depthMax, isJsonObject } from '@lockstep/client/internal';
import { describedFolder, shapeName } from '@lockstep/client/internal/protocol';
import type { DocumentObject, DocumentValue, Values } from './document.ts';
import {
  addNames,
  emptyShape,
  joined,
  living,
  nested,
  overridden,
  type Shape,
  shapeOf,
} from './type-metadata.ts';

/**
 * Merges the type metadata of a folder and its subfolders. The folder's own wins over a
 * subfolder's, unless that has `overrides` set.
 * @param outer the metadata inherited from parent folders or from the defaults, which has the
 * lowest priority.
 */
export function wholeShape(values: Values, outer?: Shape): Shape {
  const own = storedShape(values, '');
  const inner = subfolderShapes(values);
  const names = new Map<string, DocumentValue>(own?.names);
  for (const shape of inner) addNames(names, shape.names);
  const plainNames = [...new Set([own, ...inner].flatMap((shape) => shape?.plainNames ?? []))];
  const { indent } = own ?? outer ?? emptyShape;
  const whole = joined(outer, overridden({ indent, names, plainNames }, inner));
  if (outer === undefined) return whole;
  return { ...whole, names: inOuterOrder(whole.names, outer.names, values, '') };
}

/** Returns a folder's metadata without the names whose keys have been deleted. */
function storedShape(values: Values, folder: string): Shape | undefined {
  const shape = shapeOf(values.get(folder + shapeName));
  return shape && living(shape, (name) => values.has(folder + name));
}

/** Returns the subfolders' metadata, outermost first, each nested under its folder's path. */
function subfolderShapes(values: Values): Shape[] {
  const depthOf = (folder: string): number => folder.split('/').length;
  return [...values.keys()]
    .flatMap((name) => describedFolder(name) || [])
    .filter((folder) => depthOf(folder) <= depthMax)
    .sort((one, other) => depthOf(one) - depthOf(other))
    .flatMap((folder) => {
      const shape = storedShape(values, folder);
      return shape ? { ...shape, names: nested(folder.slice(0, -1), shape.names) } : [];
    });
}

/**
 * Restores the inherited order of fields wherever a folder has no metadata of its own, so that a
 * section that has some keeps its position in the enclosing document.
 */
function inOuterOrder(
  names: DocumentObject,
  outer: DocumentObject,
  values: Values,
  folder: string,
): DocumentObject {
  if (values.has(folder + shapeName)) return names;
  const ordered = new Map(outer);
  for (const [name, value] of names) {
    const order = outer.get(name);
    const isSection = isJsonObject(value) && order !== undefined && isJsonObject(order);
    ordered.set(name, isSection ? inOuterOrder(value, order, values, `${folder}${name}/`) : value);
  }
  return ordered;
}
