import type { KeyValue, WatchBatch } from '@lockstep/client';
import { coloursOf, type Io, lines } from '../shell/index.ts';
import { pair } from './reply-lines.ts';

/** Formats events like etcdctl. */
export function watchLines(
  io: Io,
  { events }: Pick<WatchBatch, 'events'>,
  keysOnly = false,
): Uint8Array {
  const { green, red } = coloursOf(io);
  const one = (kv: KeyValue): Uint8Array => (keysOnly ? lines([kv.keyBytes]) : pair(kv));
  return Buffer.concat(
    events.flatMap(({ type, kv, prevKv }) => [
      lines([type === 'put' ? green('PUT') : red('DELETE')]),
      ...(prevKv === undefined ? [] : [one(prevKv)]),
      one(kv),
    ]),
  );
}
