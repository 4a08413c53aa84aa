import assert from 'node:assert/strict';
import type { Client } from '@lockstep/client';
import {
  Agent,
  type CheckResult,
  type HookResult,
  type Host,
  type Need,
  Operator,
} from '@lockstep/reboot-coordinator';
import { Coordinator } from '../../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { until } from '../../support/processes/processes.ts';
import type { RecipeScene } from './recipes.ts';

const done: HookResult = { isDone: true };

/** A host that needs one reboot, and whose drain waits until {@link finishDrain}. */
class SmallHost implements Host {
  readonly calls: string[] = [];
  finishDrain = (): void => {};
  readonly #drained = new Promise<void>((resolve) => {
    this.finishDrain = resolve;
  });
  #boots = 1;

  async bootId(): Promise<string> {
    return `boot-${this.#boots}`;
  }

  async version(): Promise<string> {
    return `v${this.#boots}`;
  }

  async needsReboot(): Promise<Need> {
    return this.#boots > 1 ? { needed: 'no' } : { needed: 'yes', reason: 'v2', target: 'v2' };
  }

  async drain(): Promise<HookResult> {
    this.calls.push('drain');
    await this.#drained;
    return done;
  }

  async undrain(): Promise<HookResult> {
    return done;
  }

  async check(): Promise<CheckResult> {
    return { isGreen: true };
  }

  async reboot(): Promise<HookResult> {
    this.calls.push('reboot');
    this.#boots++;
    return done;
  }
}

/** Runs the agent of a host again after each reboot, as an init system does. */
async function runAgent(client: Client, host: SmallHost, id: string, over: AbortSignal) {
  while (!over.aborted) {
    const before = await host.bootId();
    const down = new AbortController();
    const options = { host, id, group: 'web', pollMs: 100, checkEveryMs: 100, ttl: 10 };
    const running = new Agent(client, options).run(AbortSignal.any([over, down.signal]));
    const isDown = async () => over.aborted || (await host.bootId()) !== before;
    await until(`${id} reboots`, isDown, { withinMs: 60_000 });
    down.abort();
    await running;
  }
}

/** Reboots two hosts with one slot. A gateway is killed while the first host drains. */
export async function useReboots(scene: RecipeScene): Promise<void> {
  const { first, second } = scene;
  const over = new AbortController();
  const operator = new Operator(second, { by: 'test' });
  await operator.setGroup('web', { limit: { count: 1 }, soakMs: 0 });
  const hosts = [new SmallHost(), new SmallHost()];
  const running = hosts.map((host, at) =>
    runAgent(at === 0 ? first : second, host, `h${at}`, over.signal),
  );
  // A host that joins during a drain counts as down at first, and the drained host would return its
  // slot.
  await until('both hosts are up and wait', async () => {
    const { hosts: states } = await operator.status();
    return states.filter((host) => host.state === 'waiting' && !host.isUnproven).length === 2;
  });
  running.push(new Coordinator(first).run(over.signal));
  const draining = (): number => hosts.filter(({ calls }) => calls.length > 0).length;
  await until('a host drains', () => draining() > 0);
  await scene.gatewayLost();
  assert.equal(draining(), 1, 'one slot exists');
  for (const host of hosts) host.finishDrain();
  await until('both hosts have rebooted', async () => {
    const { hosts: states } = await operator.status();
    return states.length === 2 && states.every(({ state }) => state === 'done');
  });
  over.abort();
  await Promise.all(running);
  for (const { calls } of hosts) assert.deepEqual(calls, ['drain', 'reboot']);
}
