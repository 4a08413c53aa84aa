import type { TraceChannel, TracingChannels } from './trace.ts';

/** No tracing in runtimes without `diagnostics_channel`; see `trace-node.ts`. */
const noChannel: TraceChannel = { hasSubscribers: false, publish: () => {} };

export const connectionChannel = noChannel;
export const watchChannel = noChannel;
export const sessionChannel = noChannel;
export const lockChannel = noChannel;
export const waitChannels: TracingChannels = {
  start: noChannel,
  asyncEnd: noChannel,
  error: noChannel,
};
export const taskChannels: TracingChannels = waitChannels;

// No-op versions for browsers. Bundlers remove calls to empty functions.
export function traceCall(): undefined {}
export function traceEnd(): void {}
