import type { HeartbeatParams } from '@lockstep/client/protocol';
import { Channel, type ChannelOptions } from './channel.ts';

export interface SearchPlan {
  readonly endpoints: readonly string[];
  readonly options: ChannelOptions;
  /** How long a probe may take before the next one starts alongside it. */
  readonly staggerMs: number;
  accepts(greeting: HeartbeatParams): boolean;
  /** Called once, unless the search is canceled. Takes over the connection that was accepted, if any. */
  done(found?: Channel): void;
}

/** Probes endpoints in order until one is accepted. Returns a function that cancels the search. */
export function searchMembers({
  endpoints,
  options,
  staggerMs,
  accepts,
  done,
}: SearchPlan): () => void {
  const untried = [...endpoints];
  const probes = new Set<Channel>();
  let cancelStagger = (): void => {};
  const cancel = (): void => {
    cancelStagger();
    for (const probe of probes) probe.close(true);
    probes.clear();
  };
  const probeNext = (): void => {
    cancelStagger();
    const endpoint = untried.shift();
    if (endpoint === undefined) return probes.size === 0 ? done() : undefined;
    cancelStagger = options.clock.after(staggerMs, probeNext);
    try {
      const probe: Channel = new Channel(endpoint, options, {
        greeted(greeting) {
          if (!probes.delete(probe)) return;
          if (accepts(greeting)) {
            cancel();
            done(probe);
          } else {
            probe.close();
            probeNext();
          }
        },
        closed() {
          if (probes.delete(probe)) probeNext();
        },
      });
      probes.add(probe);
    } catch {
      // Try the next endpoint, because the proxy settings may be invalid for this one only.
      probeNext();
    }
  };
  probeNext();
  return cancel;
}
