/**
 * The agent check of a host that has a drain command. That command may divert the traffic itself, or
 * merely stop a worker and leave the rest to HAProxy. Whether HAProxy sends agent checks tells
 * which, so their absence never holds up a reboot. The command still runs first, because it may
 * hand a role over to another server.
 */
import type { OnWait } from '../agent/host.ts';
import { AgentCheck } from './haproxy-agent-check.ts';
import { InferredHaproxy, type InferredHaproxyOptions } from './inferred-haproxy.ts';

export class OptionalAgentCheck {
  readonly #check: AgentCheck;
  readonly #haproxy: InferredHaproxy;

  constructor(options: Omit<InferredHaproxyOptions, 'check'>) {
    const { agentPort: port, isDrained, time } = options;
    this.#check = new AgentCheck({ port, isDrained, now: time.now });
    this.#haproxy = new InferredHaproxy({ ...options, check: this.#check });
  }

  /** Does nothing if the port is taken. */
  async listen(signal: AbortSignal): Promise<void> {
    await this.#check.listen(signal).catch(() => {});
  }

  get isProbed(): boolean {
    return this.#check.balancers.length > 0;
  }

  setDrained(isDrained: boolean): void {
    this.#check.setDrained(isDrained);
  }

  async awaitDrain(signal: AbortSignal, onWait: OnWait): Promise<void> {
    if (this.isProbed) await this.#haproxy.awaitDrain(signal, onWait);
  }

  async awaitReturn(signal: AbortSignal): Promise<void> {
    if (this.isProbed) await this.#haproxy.awaitReturn(signal);
  }
}
