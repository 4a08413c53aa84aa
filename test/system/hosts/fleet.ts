/**
 * A store, a balancer and guests with agents, seen from outside. All of them end with the process
 * of the scenario.
 */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeLoad, Patience } from '../../runner/deadline.ts';
import { lockstep, temporaryDirectory } from '../../support/processes/processes.ts';
import { Server } from '../../support/processes/server.ts';
import { Requests, serverStates, startBalancer } from './balancer.ts';
import { startCaddy, upstreamStates } from './caddy.ts';
import type { Debian, Versions } from './debian.ts';
import type { Guest } from './guest.ts';
import { endpoint, installAgent } from './manual.ts';
import { addBridge } from './network.ts';
import { installNginx, nginxHostNumber, nginxStates } from './nginx.ts';
import { type PlatformName, platforms } from './platforms.ts';

export interface FleetPlan {
  readonly platform: PlatformName;
  /** The system from which the image was built. */
  readonly debian: Debian;
  readonly image: string;
  /** The `lockstep` command for the store and the operator. */
  readonly command: string;
}

export interface FleetSetUp {
  readonly guests: number;
  /** Default HAProxy. nginx runs on an additional guest, which has no agent. */
  readonly behind?: 'Caddy' | 'nginx';
  /** By default the options of the manual's recipe for HAProxy. */
  readonly agentOptions?: string;
  /** For scenarios about the store alone, which begin after `prepare`. */
  readonly withoutAgents?: true;
  /** Runs before the agents start. */
  prepare?(fleet: Fleet): Promise<void>;
  /** Sets up the store and the agents. By default, the store runs outside of the guests. */
  setUp?(fleet: Fleet): Promise<unknown>;
}

/** A host in the output of `lockstep reboot status --output json`. */
interface HostStatus {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  readonly grant?: object;
  readonly request?: { readonly target?: string };
}

/** A function that throws if the rule is broken. */
type Rule = () => unknown;

const lookMs = 500;
/** A probe may start a process here or in a guest, so probes are less frequent than looks. */
const probeMs = 4_000;
const withinMsDefault = 5 * 60_000;

export class Fleet {
  readonly guests: Guest[] = [];
  readonly debian: Debian;
  readonly versions: Versions;
  readonly requests = new Requests();
  balancer: Server | undefined;
  nginxHost: Guest | undefined;
  readonly print: (line: string) => void;
  readonly #plan: FleetPlan;
  #variables: Record<string, string> = { LOCKSTEP_ENDPOINTS: endpoint };
  readonly #rules = new Set<Rule>();
  readonly #printed = new Map<Guest, string>();
  #states = new Map<string, string>();
  #behind: 'HAProxy' | 'Caddy' | 'nginx' = 'HAProxy';

  constructor(plan: FleetPlan, print: (line: string) => void) {
    this.debian = plan.debian;
    this.versions = plan.debian.versions;
    this.#plan = plan;
    this.print = print;
  }

  /** Resolves when all guests serve requests and Lockstep counts them as up. */
  async start({
    guests,
    behind,
    agentOptions,
    withoutAgents,
    prepare,
    setUp,
  }: FleetSetUp): Promise<void> {
    await addBridge();
    for (let number = 1; number <= guests; number++) {
      this.guests.push(await this.#startGuest(number));
    }
    const asksAgents = agentOptions?.includes('--drain') !== true;
    this.#behind = behind ?? 'HAProxy';
    if (behind === 'nginx') await this.startNginx();
    else if (behind === 'Caddy') this.balancer = await startCaddy();
    else this.balancer = await startBalancer(this.guests, { asksAgents });
    await this.until('all guests answer', async () => {
      const answers = await Promise.all(this.guests.map((guest) => guest.answers()));
      return answers.every(Boolean);
    });
    await this.during(Promise.resolve(prepare?.(this)));
    if (withoutAgents) return;
    if (setUp === undefined) await this.#setUpByHand(agentOptions);
    else await this.during(setUp(this));
    await this.untilAllAreUp();
    void this.requests.send(this.nginxHost?.address);
    this.always(() => {
      const names = this.down.map(({ name }) => name);
      assert.ok(names.length <= 1, `${names.join(' and ')} are down at once`);
    });
  }

  untilAllAreUp(): Promise<void> {
    return this.until('all hosts are up', async () => {
      const { groups, hosts } = await this.#status();
      const hasJoined = hosts.length >= this.guests.length;
      return hasJoined && groups.every(({ taken }) => taken === 0) && this.down.length === 0;
    });
  }

  #startGuest(number: number): Promise<Guest> {
    return platforms[this.#plan.platform].start(number, this.#plan.image);
  }

  /** Starts a new host, which becomes `nginxHost`. */
  async startNginx(number = nginxHostNumber): Promise<Guest> {
    const host = await this.#startGuest(number);
    await this.until('the nginx host answers', () => host.answers());
    await installNginx(host, this.guests);
    this.nginxHost = host;
    return host;
  }

  /** Configures no stats page, so the agents guess. */
  async #setUpByHand(agentOptions: string | undefined): Promise<void> {
    const args = ['serve', '--listen', endpoint, '--data-dir', temporaryDirectory()];
    const executable = this.#plan.command;
    await new Server({ name: 'the store', address: endpoint, executable, args }).run();
    await this.order('groups', 'set', 'web', '--limit', '1', '--no-canary');
    await this.during(Promise.all(this.guests.map((guest) => installAgent(guest, agentOptions))));
  }

  /** Sets the variables with which commands reach the store. */
  useStore(variables: Record<string, string>): void {
    this.#variables = variables;
  }

  guest(number: number): Guest {
    const guest = this.guests[number - 1];
    assert.ok(guest !== undefined, `the scenario has no guest ${number}`);
    return guest;
  }

  /** Destroys a guest, and switches on a machine with its address and a new disk. */
  async replace(number: number): Promise<Guest> {
    await this.guest(number).destroy();
    const guest = await this.#startGuest(number);
    this.guests[number - 1] = guest;
    await this.until(`a new ${guest.name} answers`, () => guest.answers());
    return guest;
  }

  /** The guests to which the balancer sends no requests. */
  get down(): Guest[] {
    return this.guests.filter((guest) => !this.serves(guest));
  }

  serves({ name }: Guest): boolean {
    return this.#states.get(name) === 'UP';
  }

  /** Runs `lockstep reboot` with these words. */
  async ask(...words: string[]): Promise<{ code: number | null; output: string }> {
    const options = { executable: this.#plan.command, variables: this.#variables };
    const { code, stdout, stderr } = await lockstep(['reboot', ...words], options);
    return { code, output: stdout + stderr };
  }

  /**
   * Runs `lockstep reboot` with these words, and returns its output.
   * @throws Error if the command fails.
   */
  async order(...words: string[]): Promise<string> {
    const { code, output } = await this.ask(...words);
    assert.equal(code, 0, `lockstep reboot ${words.join(' ')}: ${output}`);
    return output;
  }

  async hosts(): Promise<HostStatus[]> {
    return (await this.#status()).hosts;
  }

  /** Returns undefined while the store is away, because its host may be rebooting. */
  async stateOf(guest: Guest): Promise<string | undefined> {
    const hosts = await this.hosts().catch(() => []);
    return hosts.find(({ name }) => name === guest.name)?.state;
  }

  async holdsSlot(guest: Guest): Promise<boolean> {
    return (await this.hosts()).some(
      ({ name, grant }) => name === guest.name && grant !== undefined,
    );
  }

  liftRules(): void {
    this.#rules.clear();
  }

  /**
   * Checks a rule twice a second during all later waits. Returns a function that lifts the rule.
   */
  always(rule: Rule): () => void {
    this.#rules.add(rule);
    return () => this.#rules.delete(rule);
  }

  /**
   * Resolves when the probe returns true.
   * @throws Error if a rule is broken or the time is over.
   */
  async until(
    what: string,
    probe: () => boolean | Promise<boolean>,
    withinMs = withinMsDefault,
  ): Promise<void> {
    const patience = new Patience();
    while (!(await this.during(Promise.resolve(probe())))) {
      assert.ok(
        patience.ms < withinMs,
        `not within ${withinMs / 1000} s (${describeLoad()}): ${what}`,
      );
      await this.during(sleep(probeMs));
    }
    this.print(what);
  }

  /** Checks the rules for some time, to show that something does not happen. */
  async hold(what: string, ms: number): Promise<void> {
    const patience = new Patience();
    while (patience.ms < ms) await this.during(sleep(lookMs));
    this.print(what);
  }

  /** Checks the rules until the work has ended, and returns its result. */
  async during<Result>(work: Promise<Result>): Promise<Result> {
    const ended = Promise.allSettled([work]).then(() => true);
    for (let isOver = false; !isOver;) {
      isOver = await Promise.race([ended, sleep(lookMs, false)]);
      await this.#look();
    }
    return work;
  }

  /** Returns what an operator would look at after a failure. */
  async describe(): Promise<string> {
    const journals = await Promise.all(
      this.guests.concat(this.nginxHost ?? []).map((guest) => guest.describe()),
    );
    const questions = [
      ...[['history'], ['status'], ['patched']],
      ...this.guests.map(({ name }) => ['status', name]),
    ];
    const answers = questions.map(async (words) => {
      const { code, output } = await this.ask(...words);
      return `-- lockstep reboot ${words.join(' ')} (exit code ${code}):\n${output.trim()}`;
    });
    return [...journals, ...(await Promise.all(answers))].join('\n');
  }

  async #status(): Promise<{ groups: { taken: number }[]; hosts: HostStatus[] }> {
    return JSON.parse(await this.order('status', '--output', 'json'));
  }

  async #look(): Promise<void> {
    this.#states = await this.#readStates();
    for (const guest of this.guests) {
      assert.ok(!guest.hasExited, `the process of ${guest.name} has exited`);
      this.#printChange(guest);
    }
    for (const rule of this.#rules) await rule();
  }

  async #readStates(): Promise<Map<string, string>> {
    if (this.#behind === 'HAProxy') return serverStates();
    if (this.#behind === 'Caddy') return upstreamStates(this.guests);
    return this.nginxHost === undefined ? new Map() : nginxStates(this.nginxHost, this.guests);
  }

  #printChange(guest: Guest): void {
    const { name, boots } = guest;
    if (boots.length === 0) return;
    const boot = `boot ${boots.length} runs ${boots.at(-1)?.version}`;
    const line = `${name}: ${boot}, ${this.#states.get(name)} in ${this.#behind}`;
    if (this.#printed.get(guest) !== line) this.print(line);
    this.#printed.set(guest, line);
  }
}
