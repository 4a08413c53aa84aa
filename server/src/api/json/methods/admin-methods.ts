import {
  type PassthroughMethod,
  type PassthroughRow,
  passthroughMethods,
} from '../../../passthrough-methods.ts';
import type { CallerStore, Service } from '../../../service/service.ts';
import type { Methods } from './method-types.ts';

type Fields = Record<string, unknown>;

export function deriveMethods(service: Service): Pick<Methods, PassthroughMethod> {
  const methods = passthroughMethods.map((row) => [row.name, methodOf(service, row)]);
  return Object.fromEntries(methods);
}

function methodOf(service: Service, { name, defaults = {}, result: fields = {} }: PassthroughRow) {
  return async (params: Fields, store: CallerStore): Promise<Fields> => {
    const request = { ...params };
    for (const [field, value] of Object.entries(defaults)) request[field] ??= value;
    const reply = await store.run(name, request);
    const result: Fields = { header: service.header(reply.stamp) };
    for (const field of Object.keys(fields)) result[field] = (reply as Fields)[field];
    return result;
  };
}
