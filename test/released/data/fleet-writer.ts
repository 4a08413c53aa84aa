import { until } from '../../support/processes/processes.ts';
import { released } from './latest.ts';
import { longTtl, type OwnProcess, type OwnProcesses } from './own-process.ts';

const { Agent, Operator } = released.rebootCoordinator;

type AgentOptions = ConstructorParameters<typeof Agent>[1];
type Host = AgentOptions['host'];
type Installer = NonNullable<Host['installer']>;
type Operator = InstanceType<typeof Operator>;
type HostStatus = Awaited<ReturnType<Operator['status']>>['hosts'][number];

export const done = { isDone: true } as const;
export const never = (): Promise<never> => new Promise(() => {});
export const red = {
  check: async () => ({ isGreen: false, why: 'port 443 is closed' }) as const,
};
export const noNeed = { needsReboot: async () => ({ needed: 'no' }) as const };

/** Returns a host that needs no reboot, and has these updates until they are installed. */
export function withUpdates(packages: readonly string[], install: Installer['install']) {
  let pending = packages;
  const installer: Installer = {
    pending: async () => ({ packages: pending }),
    install: (facts, signal) => {
      pending = [];
      return install(facts, signal);
    },
    isRunning: async () => false,
  };
  return { ...noNeed, installer };
}

interface StartedAgent extends OwnProcess {
  readonly running: Promise<void>;
  /** Stops the agent gracefully. */
  stop(): Promise<void>;
}

function host(habits: Partial<Host> = {}): Host {
  return {
    bootId: async () => 'boot-1',
    version: async () => 'v1',
    needsReboot: async () => ({ needed: 'yes', reason: 'v2 is installed', target: 'v2' }),
    drain: async () => done,
    undrain: async () => done,
    check: async () => ({ isGreen: true }),
    reboot: async () => done,
    ...habits,
  };
}

/** Brings hosts of a fleet into each state and leaves them there. */
export class FleetWriter {
  readonly #processes: OwnProcesses;
  readonly operator: Operator;

  constructor(processes: OwnProcesses, operator: Operator) {
    this.#processes = processes;
    this.operator = operator;
  }

  async start(
    id: string,
    habits: Partial<Host>,
    options: Partial<AgentOptions> = {},
  ): Promise<StartedAgent> {
    const own = await this.#processes.start();
    const agent = new Agent(own.client, {
      ...{ id, group: 'web', zone: 'rack-1', name: `${id}.example`, ttl: longTtl },
      ...{ pollMs: 100, checkEveryMs: 50 },
      ...options,
      host: host(habits),
    });
    const over = new AbortController();
    const running = agent.run(over.signal);
    const stop = (): Promise<void> => {
      over.abort();
      return running;
    };
    return { ...own, running, stop };
  }

  /** Runs the agent of a host until its record has the given state. */
  async agent(
    id: string,
    state: string,
    habits: Partial<Host> = {},
    options: Partial<AgentOptions> = {},
  ): Promise<StartedAgent> {
    const started = await this.start(id, habits, options);
    started.running.catch((error) => {
      throw error;
    });
    await this.inState(id, state);
    return started;
  }

  /** Reboots a host, and then runs its agent until its record has the given state. */
  async rebooted(
    id: string,
    state: string,
    habits: Partial<Host> = {},
    options: Partial<AgentOptions> = {},
    habitsBefore: Partial<Host> = {},
  ): Promise<StartedAgent> {
    const before = await this.agent(id, 'rebooting', habitsBefore, {
      group: options.group ?? 'web',
    });
    await this.until(id, 'is down', ({ isAlive }) => !isAlive);
    before.crash();
    const afterBoot = { bootId: async () => 'boot-2', version: async () => 'v2', ...habits };
    const settled = { ...noNeed, ...afterBoot };
    return this.agent(id, state, settled, options);
  }

  async inState(id: string, state: string): Promise<void> {
    await this.until(id, `is ${state}`, (one) => one.state === state);
  }

  async until(id: string, what: string, isSo: (status: HostStatus) => boolean): Promise<void> {
    let status: HostStatus | undefined;
    const isReached = async (): Promise<boolean> => {
      status = (await this.operator.status()).hosts.find((one) => one.id === id);
      return status !== undefined && isSo(status);
    };
    await until(`${id} ${what}`, isReached, { describe: () => JSON.stringify(status) });
  }
}
