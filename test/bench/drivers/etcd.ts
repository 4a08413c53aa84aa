import type { Endpoint } from '../model.ts';
import { grpcMessage, summarizeWatchResponse } from '../protobuf.ts';
import {
  type Caller,
  type CallerEvents,
  slotsMax,
  type Watcher,
  type WatcherEvents,
} from './caller.ts';
import {
  dataFrames,
  firstHeaderBlock,
  Http2Connection,
  headersFrame,
  laterHeaderBlock,
} from './http2.ts';

const grpcPrefixBytes = 5;
const watchPath = '/etcdserverpb.Watch/Watch';

/** Connects a caller for one unary method with prepared request bodies. */
export function connectEtcdCaller(
  endpoint: Endpoint,
  path: string,
  bodies: readonly Buffer[],
  events: CallerEvents,
): Caller {
  const calls = bodies.map((body) => dataFrames(body, true));
  const later = headersFrame(laterHeaderBlock(endpoint));
  /** By slot: the HTTP/2 stream, and whether the stream has received data. */
  const streams = new Array<number>(slotsMax).fill(0);
  const answeredData = new Array<boolean>(slotsMax).fill(false);
  let headers = headersFrame(firstHeaderBlock(endpoint, path));
  let nextStream = 1;
  const connection = new Http2Connection(endpoint, {
    open: () => events.ready(),
    data(stream) {
      const slot = streams.indexOf(stream);
      if (slot >= 0) answeredData[slot] = true;
    },
    streamEnded(stream) {
      const slot = streams.indexOf(stream);
      if (slot < 0) return;
      if (answeredData[slot]) events.answered(slot);
      else events.failed('etcd returned a gRPC error');
    },
    readDone: () => connection.flush(),
    lost: (reason) => events.failed(reason),
  });
  return {
    send(slot, request) {
      const call = calls[request];
      if (call === undefined) throw new RangeError(`no prepared request ${request}`);
      connection.send(headers, nextStream);
      connection.send(call, nextStream);
      streams[slot] = nextStream;
      answeredData[slot] = false;
      nextStream += 2;
      headers = later;
    },
    flush: () => connection.flush(),
    close: () => connection.close(),
  };
}

/** Opens one Watch stream for all watches of the connection, like etcd's own client. */
export function connectEtcdWatcher(
  endpoint: Endpoint,
  request: Buffer,
  watches: number,
  events: WatcherEvents,
): Watcher {
  const stream = 1;
  let created = 0;
  let tail = Buffer.alloc(0);
  let arrived = 0;
  const connection = new Http2Connection(endpoint, {
    open() {
      connection.send(headersFrame(firstHeaderBlock(endpoint, watchPath)), stream);
      const create = dataFrames(grpcMessage(request), false);
      for (let at = 0; at < watches; at++) connection.send(create, stream);
      connection.flush();
    },
    data(_stream, bytes, from, to) {
      const chunk = bytes.subarray(from, to);
      const all = tail.length === 0 ? chunk : Buffer.concat([tail, chunk]);
      let at = 0;
      while (all.length >= at + grpcPrefixBytes) {
        const start = at + grpcPrefixBytes;
        const end = start + all.readUInt32BE(at + 1);
        if (all.length < end) break;
        const response = summarizeWatchResponse(all, start, end);
        if (response.canceled) events.failed('etcd canceled a watch');
        else if (response.created && ++created === watches) events.ready();
        arrived += response.events;
        at = end;
      }
      tail = Buffer.from(all.subarray(at));
    },
    streamEnded: () => events.failed('etcd closed the watch stream'),
    readDone() {
      if (arrived > 0) events.events(arrived);
      arrived = 0;
    },
    lost: (reason) => events.failed(reason),
  });
  return { close: () => connection.close() };
}
