import type { MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { type Watch, WatchResponseSchema } from '../../../../server/src/etcd/gen/rpc_pb.ts';
import type { GrpcStream } from '../../../support/etcd/grpc-client.ts';
import { field, type Json, jsonOf, normalized, numberAt, revisionOf } from './json.ts';

type WatchMethod = typeof Watch.method.watch;
type Answer = MessageShape<WatchMethod['output']>;

/** A response without events, or the events of one revision in one response. */
export type WatchEntry =
  | { readonly control: Json }
  | { readonly revision: number; readonly events: Json[]; fragment?: boolean }
  | { readonly fault: string };

/** The watch id of responses that belong to no watch. */
export const noWatch = '-1';

/** A watch stream that records the responses of each watch. */
export class WatchStream {
  /** By watch id. */
  readonly logs = new Map<string, WatchEntry[]>();
  /** Each watch has received all events up to this revision. */
  readonly complete = new Map<string, number>();
  /** The revision of the last progress notification by watch id. */
  readonly #bookmarks = new Map<string, number>();
  /** The status of the closed stream; undefined while the stream is open. */
  ended: string | undefined;
  created = 0;
  canceled = 0;
  progressed = 0;
  lastCreated: Json | undefined;
  readonly #stream: GrpcStream<WatchMethod>;
  #looks: (() => void)[] = [];

  constructor(open: (take: (answer: Answer) => void) => GrpcStream<WatchMethod>) {
    this.#stream = open((answer) => this.#take(normalized(jsonOf(WatchResponseSchema, answer))));
    this.#stream.done.then(
      ({ code, message }) => {
        this.ended = `${code} ${message}`;
        this.#look();
      },
      () => {},
    );
  }

  send(request: MessageInitShape<WatchMethod['input']>): void {
    this.#stream.send(request);
  }

  /** Removes the response to a refused create request from the log and returns it. */
  forgetRefused(): Json {
    const last = this.logs.get(noWatch)?.pop();
    if (this.logs.get(noWatch)?.length === 0) this.logs.delete(noWatch);
    return last !== undefined && 'control' in last ? last.control : null;
  }

  /** Removes the deletes of a revision from the log. Returns whether the log had any. */
  forgetDeletes(id: string, revision: number): boolean {
    const log = this.logs.get(id) ?? [];
    const isDelete = (event: Json): boolean => field(event, 'type') === 'DELETE';
    const kept = log.flatMap((entry) => {
      if (!('events' in entry) || entry.revision !== revision) return [entry];
      const events = entry.events.filter((event) => !isDelete(event));
      return events.length === 0 ? [] : [{ ...entry, events }];
    });
    const events = (entries: readonly WatchEntry[]): number =>
      entries.reduce((sum, entry) => sum + ('events' in entry ? entry.events.length : 0), 0);
    this.logs.set(id, kept);
    return events(kept) < events(log);
  }

  async close(): Promise<void> {
    this.#stream.cancel();
    await this.#stream.done;
  }

  #take(answer: Json): void {
    const id = String(field(answer, 'watchId') ?? '0');
    const events = field(answer, 'events');
    if (Array.isArray(events)) this.#events(id, answer, events);
    else this.#control(id, answer);
    this.#look();
  }

  #events(id: string, answer: Json, events: readonly Json[]): void {
    const log = this.#log(id);
    const last = log.at(-1);
    // Each server decides which revisions share a response. Only a response that splits a revision
    // is compared.
    if (last !== undefined && 'events' in last && last.revision !== revisionOfEvent(events[0])) {
      delete last.fragment;
    }
    let group:
      | { readonly revision: number; readonly events: Json[]; fragment?: boolean }
      | undefined;
    for (const event of events) {
      const revision = revisionOfEvent(event);
      if (group?.revision !== revision) {
        group = { revision, events: [] };
        log.push(group);
      }
      group.events.push(event);
    }
    if (group === undefined) return;
    const bookmark = this.#bookmarks.get(id) ?? 0;
    if (group.revision <= bookmark) {
      log.push({
        fault: `events of revision ${group.revision} after a progress notification at ${bookmark}`,
      });
    }
    if (field(answer, 'fragment') === true) group.fragment = true;
    const headerRevision = revisionOf(answer);
    if (headerRevision < group.revision) {
      log.push({
        fault: `events of revision ${group.revision} under a header of ${headerRevision}`,
      });
    }
    this.complete.set(id, group.revision);
  }

  #control(id: string, answer: Json): void {
    const isCreated = field(answer, 'created') === true;
    const isCanceled = field(answer, 'canceled') === true;
    if (isCreated) {
      this.created++;
      this.lastCreated = answer;
    }
    if (isCanceled) this.canceled++;
    if (!isCreated && !isCanceled && id !== noWatch) {
      // Each server decides when to send progress notifications, but their revisions must not
      // decrease.
      const revision = revisionOf(answer);
      if (revision < (this.complete.get(id) ?? 0)) {
        this.#log(id).push({
          fault: `a progress notification at the earlier revision ${revision}`,
        });
      }
      this.complete.set(id, revision);
      this.#bookmarks.set(id, revision);
      return;
    }
    if (!isCreated && !isCanceled) this.progressed++;
    this.#log(id).push({ control: answer });
  }

  #log(id: string): WatchEntry[] {
    const log = this.logs.get(id) ?? [];
    this.logs.set(id, log);
    return log;
  }

  #look(): void {
    for (const look of this.#looks.splice(0)) look();
  }

  /** Returns whether `holds` becomes true within the time limit. */
  async until(holds: () => boolean, withinMs: number): Promise<boolean> {
    const late = { is: false };
    const giveUp = setTimeout(() => {
      late.is = true;
      this.#look();
    }, withinMs);
    while (!holds() && !late.is && this.ended === undefined) {
      await new Promise<void>((resolve) => this.#looks.push(resolve));
    }
    clearTimeout(giveUp);
    return holds();
  }
}

function revisionOfEvent(event: Json | undefined): number {
  return numberAt(field(event, 'kv'), 'modRevision');
}
