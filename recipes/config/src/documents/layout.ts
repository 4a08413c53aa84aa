/**
 * Where each key goes in a document, and with which type. That depends on the keys' names and the
 * type metadata, but not on the values, and it is most of the work of assembling a document.
 */

import { isJsonObject } from '@lockstep/client/internal';
import { describedFolder } from '@lockstep/client/internal/protocol';
import type { DocumentObject, Values } from './document.ts';
import type { Kind, Shape } from './type-metadata.ts';
import { wholeShape } from './whole-shape.ts';

interface Key {
  readonly path: string;
  /** Its position among the values. */
  readonly at: number;
}

export type Section = readonly (
  | { readonly name: string; readonly section: Section }
  | (Key & { readonly name: string; readonly kind: Kind })
)[];

export interface Layout {
  readonly shape: Shape;
  /** The keys that the type metadata lists, in its order. No section is empty. */
  readonly listed: Section;
  /** The other keys, each with its path split into names. */
  readonly unlisted: readonly (Key & { readonly names: readonly string[] })[];
}

/** @param outer the type metadata inherited from parent folders or from the defaults. */
export function layoutOf(values: Values, outer: Shape | undefined): Layout {
  const shape = wholeShape(values, outer);
  const names = [...values.keys()];
  const left = new Map<string, number>();
  for (const [at, name] of names.entries())
    if (describedFolder(name) === undefined) left.set(name, at);
  const sectionOf = (kinds: DocumentObject, before: string): Section => {
    const fields: Section[number][] = [];
    for (const [name, kind] of kinds) {
      const path = before + name;
      if (isJsonObject(kind)) {
        const section = sectionOf(kind, `${path}/`);
        if (section.length > 0) fields.push({ name, section });
        continue;
      }
      const at = left.get(path);
      if (at === undefined) continue;
      left.delete(path);
      fields.push({ name, path: names[at] as string, at, kind: kind as Kind });
    }
    return fields;
  };
  const listed = sectionOf(shape.names, '');
  const unlisted = Array.from(left, ([path, at]) => ({ path, at, names: path.split('/') }));
  return { shape, listed, unlisted };
}
