import { invalid } from '@lockstep/client/internal';

export function openCacheFile(): never {
  throw invalid('cacheFile works only in Node');
}
