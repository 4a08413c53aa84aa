import type { Store, StoreHandlers } from '../../../server/src/store.ts';

/** Returns a store with some properties or methods replaced by `answers`. */
export function storeWith<Some extends Pick<Store, 'run'>>(
  store: Some,
  answers: Partial<Store & StoreHandlers>,
): Some {
  const methods: Partial<StoreHandlers> = answers;
  const run: Store['run'] = (name, request, options = {}) => {
    const own = methods[name];
    return own === undefined ? store.run(name, request, options) : own(request, options);
  };
  const replaced = { run, ...answers };
  return new Proxy(store, {
    get: (target, name) => {
      const own: unknown = Reflect.get(replaced, name);
      if (own !== undefined) return own;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
