import { describedFolder } from '@lockstep/client/internal/protocol';
import type { WireBytes } from '@lockstep/client/protocol';
import type { Values } from './document.ts';
import { type Layout, layoutOf } from './layout.ts';
import { type SettingKey, settingKeysOf } from './setting-keys.ts';
import { type Shape, shapeOf, shapeText } from './type-metadata.ts';

/**
 * Remembers the steps of building a document that don't depend on its values. They are repeated
 * only if a key is added or removed, or if the type metadata changes.
 */
export class LayoutCache {
  readonly #settingKeys = new LatestResult<readonly SettingKey[]>();
  readonly #damaged = new LatestResult<readonly string[]>();
  readonly #layout = new LatestResult<Layout>();

  settingKeysOf(keys: readonly WireBytes[], folder: string): readonly SettingKey[] {
    return this.#settingKeys.of([folder, ...keys], () => settingKeysOf(keys, folder));
  }

  /** Returns the keys whose type metadata cannot be parsed. */
  damagedAmong(metadata: Values): readonly string[] {
    return this.#damaged.of([...metadata].flat(), () =>
      [...metadata].flatMap(([key, text]) => (shapeOf(text) === undefined ? key : [])),
    );
  }

  layoutOf(values: Values, outer: Shape | undefined): Layout {
    const inputs = [outer && shapeText(outer)];
    values.forEach((text, name) => {
      inputs.push(name);
      if (describedFolder(name) !== undefined) inputs.push(text);
    });
    return this.#layout.of(inputs, () => layoutOf(values, outer));
  }
}

class LatestResult<Result> {
  /** Replaced as a whole, because a validation that runs out of time stops at any point. */
  #latest: { readonly inputs: readonly unknown[]; readonly result: Result } | undefined;

  /** @param inputs everything that `compute` depends on. */
  of(inputs: readonly unknown[], compute: () => Result): Result {
    const known = this.#latest?.inputs;
    if (known?.length !== inputs.length || known.some((input, at) => input !== inputs[at]))
      this.#latest = { inputs, result: compute() };
    return this.#latest?.result as Result;
  }
}
