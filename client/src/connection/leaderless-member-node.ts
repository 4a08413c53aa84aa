import type { HeartbeatParams } from '@lockstep/client/protocol';
import { startTimeout } from '../calls/timeout.ts';
import type { Clock } from '../clock.ts';
import type { ConnectionMachine } from './connection.ts';
import { endpointsAfter, leavingFrozenMembers } from './frozen-member-node.ts';
import {
  broken,
  type ClientTls,
  type Dial,
  endpointUrl,
  isDomain,
  type Transport,
  type TransportHandler,
} from './transport.ts';

interface Dependencies {
  readonly machine: ConnectionMachine;
  readonly clock: Clock;
  readonly connectTimeoutMs: number;
}

/** The search must end before the connection attempt times out. */
const searchShare = 0.75;

/** A custom `dial`, such as that of the test cluster, gets no extra connections before its first one. */
export function avoidingUnhealthyMembers(
  dial: Dial,
  client: Dependencies & Parameters<typeof leavingFrozenMembers>[1] & { readonly dial?: unknown },
): Dial {
  const watched = leavingFrozenMembers(dial, client);
  return client.dial === undefined ? skippingLeaderlessMembers(watched, dial, client) : watched;
}

/**
 * Returns a dial function that skips a partitioned member. If the first member to greet the client has no leader, its
 * greeting is held back while the other endpoints are probed concurrently. The client stays if none of them has a
 * leader either, because serializable reads need none.
 *
 * Reconnects are not delayed: they usually coincide with an election, and heartbeats move a running client anyway.
 * @param probe opens the connections of the search.
 */
function skippingLeaderlessMembers(dial: Dial, probe: Dial, client: Dependencies): Dial {
  const { machine, clock } = client;
  let wasGreeted = false;
  return (url, handler, tls) => {
    if (wasGreeted) return dial(url, handler, tls);
    const deadline = clock.now() + searchShare * client.connectTimeoutMs;
    let held: Parameters<TransportHandler['frame']>[] | undefined;
    let cancelSearch = (): void => {};
    let isClosed = false;
    const close = (isCancelled?: boolean): void => {
      isClosed = true;
      cancelSearch();
      transport.close(isCancelled);
    };
    const found = (endpoint: string | undefined): void => {
      const frames = held ?? [];
      held = undefined;
      if (endpoint === undefined) {
        for (const frame of frames) if (!isClosed) handler.frame(...frame);
        return;
      }
      machine.skips = endpointsAfter(machine).indexOf(endpoint);
      close();
      handler.closed(broken('the member has no leader'));
    };
    const holding: TransportHandler = {
      opened: () => handler.opened(),
      alive: () => handler.alive(),
      closed: (end) => {
        cancelSearch();
        handler.closed(end);
      },
      frame: (text, message) => {
        if (held !== undefined) return void held.push([text, message]);
        const greeting = wasGreeted ? undefined : greetingIn(text);
        wasGreeted = true;
        if (greeting?.hasLeader !== false) return handler.frame(text, message);
        held = [[text, message]];
        const timeoutMs = Math.max(0, deadline - clock.now());
        cancelSearch = findLeader({ ...client, probe, tls, greeting, timeoutMs }, found);
      },
    };
    const transport = dial(url, holding, tls);
    return { send: (frames) => transport.send(frames), close };
  };
}

interface Search extends Dependencies {
  readonly probe: Dial;
  readonly tls: ClientTls | undefined;
  /** From the member without a leader. */
  readonly greeting: Partial<HeartbeatParams>;
  readonly timeoutMs: number;
}

/** Calls back with the first other endpoint of this cluster that has a leader, if any. Returns a cancel function. */
function findLeader(
  { machine, clock, probe, tls, greeting, timeoutMs }: Search,
  done: (endpoint: string | undefined) => void,
): () => void {
  const pending = new Set(endpointsAfter(machine).filter((endpoint) => !isDomain(endpoint)));
  const probes: Transport[] = [];
  const cancel = (): void => {
    pending.clear();
    timeout.cancel();
    for (const transport of probes.splice(0)) transport.close(true);
  };
  const finish = (endpoint?: string): void => {
    cancel();
    done(endpoint);
  };
  const answered = (endpoint: string, other: Partial<HeartbeatParams> = {}): void => {
    if (!pending.delete(endpoint)) return;
    const clusterIds = [other.clusterId].concat(other.formerClusterIds);
    if (other.hasLeader && clusterIds.includes(greeting.clusterId)) finish(endpoint);
    else if (pending.size === 0) finish();
  };
  const timeout = startTimeout(clock, timeoutMs, finish);
  if (pending.size === 0) finish();
  for (const endpoint of [...pending]) {
    const handler: TransportHandler = {
      opened: () => {},
      alive: () => {},
      closed: () => answered(endpoint),
      frame: (text) => answered(endpoint, greetingIn(text)),
    };
    try {
      probes.push(probe(endpointUrl(endpoint, tls !== undefined), handler, tls));
    } catch {
      // The proxy settings may be invalid for this endpoint.
      answered(endpoint);
    }
  }
  return cancel;
}

/** Invalid frames are left to the connection, which reports them. */
function greetingIn(text: string): Partial<HeartbeatParams> | undefined {
  try {
    return JSON.parse(text).params ?? undefined;
  } catch {
    return undefined;
  }
}
