import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { Client } from '@lockstep/client';
import { type HostStatus, Operator } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import { Coordinator } from '../../../recipes/reboot-coordinator/src/coordinator/coordinator.ts';
import { Program, temporaryDirectory, until } from '../../support/processes/processes.ts';
import { type RealCluster, startCluster } from '../../support/processes/real-cluster.ts';

type Step = 'waiting' | 'granted' | 'draining' | 'rebooting' | 'verifying';

/**
 * A host whose drain and reboot commands are a script. The script logs each call and waits until
 * {@link allow} lets it exit. `reboot` changes the boot ID and makes the check fail.
 */
class ScriptedHost {
  readonly id: string;
  readonly directory = temporaryDirectory();
  readonly #endpoints: string;
  #agent: Program | undefined;

  constructor(id: string, endpoints: string) {
    this.id = id;
    this.#endpoints = endpoints;
    mkdirSync(join(this.directory, 'gates'));
    this.boot('boot-1');
    this.#script(
      'hook',
      `#!/bin/sh
# Logs the call and waits until the test allows it to exit.
echo "$1" >> '${this.#path('calls')}'
until [ -e '${this.#path('gates')}'/"$1" ]; do sleep 0.02; done
case $1 in
reboot) echo boot-2 > '${this.#path('boot-id')}'; rm -f '${this.#path('need')}' '${this.#path('gates')}/check' ;;
esac
`,
    );
  }

  get agent(): Program {
    assert(this.#agent !== undefined, 'the agent must be started first');
    return this.#agent;
  }

  #path(name: string): string {
    return join(this.directory, name);
  }

  #script(name: string, text: string): void {
    writeFileSync(this.#path(name), text);
    chmodSync(this.#path(name), 0o755);
  }

  boot(id: string): void {
    writeFileSync(this.#path('boot-id'), `${id}\n`);
  }

  needs(): void {
    writeFileSync(this.#path('need'), 'a new kernel\n');
  }

  /** Lets the command exit, in this run and all later runs. */
  allow(command: 'drain' | 'reboot' | 'check'): void {
    writeFileSync(join(this.#path('gates'), command), '');
  }

  calls(command: string): number {
    if (!existsSync(this.#path('calls'))) return 0;
    const lines = readFileSync(this.#path('calls'), 'utf8').split('\n');
    return lines.filter((line) => line === command).length;
  }

  start(...more: string[]): Program {
    const hook = this.#path('hook');
    this.#agent = new Program(
      [
        ...['reboot', 'agent', '--group', 'web', '--id', this.id, '--name', this.id],
        ...['--state-dir', this.#path('state'), '--boot-id-file', this.#path('boot-id')],
        ...['--source', `file:${this.#path('need')}`, '--poll', '100ms', '--ttl', '60s'],
        ...['--drain', `${hook} drain`, '--reboot-command', `${hook} reboot`],
        ...['--undrain', 'true', '--no-member', '--no-store-commands'],
        ...['--check', `command:test -e '${join(this.#path('gates'), 'check')}'`, ...more],
      ],
      { variables: { LOCKSTEP_ENDPOINTS: this.#endpoints } },
    );
    return this.#agent;
  }

  async kill(): Promise<void> {
    this.agent.kill('SIGKILL');
    await this.agent.ended();
  }
}

describe('a reboot agent', { concurrency: 3 }, () => {
  const undo: (() => Promise<void>)[] = [];
  let cluster: RealCluster;
  const over = new AbortController();
  let client: Client;
  let operator: Operator;
  let coordinating: Promise<void>;
  before(async () => {
    cluster = await startCluster({ after: (run) => undo.push(run) }, 1);
    client = new Client({ endpoints: cluster.endpoints });
    operator = new Operator(client, { by: 'test' });
    await operator.setGroup('web', { limit: { count: 20 }, soakMs: 0 });
    // The coordinator keeps running while agents are killed.
    coordinating = new Coordinator(client).run(over.signal);
  });
  after(async () => {
    over.abort();
    await coordinating;
    await client.close();
    for (const run of undo) await run();
  });

  function endpoints(): string {
    return cluster.endpoints.join(',');
  }

  async function statusOf(id: string): Promise<HostStatus | undefined> {
    return (await operator.status()).hosts.find((host) => host.id === id);
  }

  /** Returns the lease of the agent that runs for the host, or that did last. */
  async function sessionOf(id: string): Promise<string | undefined> {
    return (await client.get(new FleetKeys().alive(id)))?.lease;
  }

  async function untilState(host: ScriptedHost, state: HostStatus['state']): Promise<HostStatus> {
    return until(
      `${host.id} is ${state}`,
      async () => {
        const found = await statusOf(host.id);
        return found?.state === state ? found : undefined;
      },
      { describe: () => host.agent.describe() },
    );
  }

  /** Waits for a host that may get a slot: the checks of its present agent have given a result. */
  async function untilCandidate(host: ScriptedHost): Promise<void> {
    await until(
      `${host.id} waits and its checks have a result`,
      async () => {
        const found = await statusOf(host.id);
        return found?.state === 'waiting' && found.isUnproven !== true;
      },
      { describe: () => host.agent.describe() },
    );
  }

  async function historyOf(id: string): Promise<string[]> {
    return (await operator.history({ host: id })).map(({ kind }) => kind);
  }

  /** Starts and reboots the host, and kills and restarts its agent at each of the given steps. */
  async function reboots(host: ScriptedHost, killedAt: ReadonlySet<Step>): Promise<void> {
    // A paused agent must stay registered until its host has the slot.
    const beforeGrant = killedAt.has('granted') ? ['--ttl', '60s'] : [];
    const again = async (step: Step): Promise<void> => {
      if (!killedAt.has(step)) return;
      const before = await sessionOf(host.id);
      await host.kill();
      host.start(...(step === 'waiting' ? beforeGrant : []));
      await until(
        'the new agent is registered',
        async () => (await sessionOf(host.id)) !== before,
        { describe: () => host.agent.describe() },
      );
    };
    host.allow('check');
    host.start(...beforeGrant);
    await untilState(host, 'idle');
    await operator.pause({ host: host.id }, '');
    host.needs();
    await untilCandidate(host);
    await again('waiting');
    await untilCandidate(host);
    // Pauses the agent, so that it cannot react to the grant.
    if (killedAt.has('granted')) host.agent.kill('SIGSTOP');
    await operator.resume({ host: host.id });
    if (killedAt.has('granted')) await untilState(host, 'granted');
    await again('granted');
    await untilState(host, 'draining');
    await until('the drain command runs', () => host.calls('drain') > 0);
    if (killedAt.has('draining')) {
      await again('draining');
      await until('the host drains again', () => host.calls('drain') > 1, {
        describe: () => host.agent.describe(),
      });
    }
    host.allow('drain');
    await untilState(host, 'rebooting');
    await until('the reboot command runs', () => host.calls('reboot') > 0);
    if (killedAt.has('rebooting')) {
      await again('rebooting');
      await until('the reboot command runs again', () => host.calls('reboot') > 1, {
        describe: () => host.agent.describe(),
      });
    }
    host.allow('reboot');
    const bootId = join(host.directory, 'boot-id');
    await until('the host went down', () => readFileSync(bootId, 'utf8').trim() === 'boot-2');
    await until('the agent has closed its session', async () => !(await sessionOf(host.id)));
    // A reboot also kills the agent.
    await host.kill();
    host.start();
    await untilState(host, 'verifying');
    await again('verifying');
    host.allow('check');
  }

  const once = ['granted', 'draining', 'rebooting', 'verifying', 'done'];

  for (const steps of [
    ['granted'],
    ['rebooting'],
    ['waiting', 'granted', 'draining', 'rebooting', 'verifying'],
  ] as const) {
    test(`continues after kill -9 while its host is ${steps.join(' and ')}, and releases its slot once`, async () => {
      const host = new ScriptedHost(`killed-${steps.join('-')}`, endpoints());
      await reboots(host, new Set(steps));
      const { grant, bootId } = await untilState(host, 'done');
      assert.deepEqual([grant, bootId], [undefined, 'boot-2']);
      const kinds = (await historyOf(host.id)).filter((kind) => !/paused|resumed/.test(kind));
      assert.deepEqual(kinds, once);
      host.agent.kill('SIGTERM');
      const { code } = await host.agent.ended();
      assert.deepEqual([code, host.agent.stderr], [0, ''], host.agent.describe());
    });
  }

  test('keeps its secret file private, and refuses to start if another agent uses the state directory', async () => {
    const host = new ScriptedHost('second', endpoints());
    const first = host.start();
    await untilState(host, 'idle');
    const secret = statSync(join(host.directory, 'state', 'secret'));
    assert.equal(secret.mode & 0o777, 0o600);
    const second = host.start();
    assert.equal((await second.ended()).code, 1);
    assert.match(
      second.stderr,
      new RegExp(
        `^lockstep: another agent is already running on this host with state directory .*state \\(PID ${first.pid}\\); stop it first\n$`,
      ),
    );
    first.kill('SIGTERM');
    assert.deepEqual(await first.ended(), { code: 0, signal: null }, first.describe());
    assert.match(
      first.stdout,
      /^\S+Z {2}started on second \(id second\) in group web, boot boot-1\n/,
    );
  });

  test('refuses the id of another machine and suggests a next step', async () => {
    const mine = new ScriptedHost('shared', endpoints());
    mine.start();
    await untilState(mine, 'idle');
    mine.agent.kill('SIGTERM');
    await mine.agent.ended();
    const theirs = new ScriptedHost('shared', endpoints());
    const { stderr, code } = await (async () => {
      const agent = theirs.start();
      const exit = await agent.ended();
      return { ...exit, stderr: agent.stderr };
    })();
    assert.equal(code, 1);
    assert.match(
      stderr,
      /^lockstep: ID shared belongs to another machine: .* lockstep reboot confirm shared\. /,
    );
    const rehearsal = theirs.start('--dry-run');
    assert.equal((await rehearsal.ended()).code, 1);
    assert.match(rehearsal.stderr, /ID shared belongs to another machine/);
  });

  test('stops without the store, and does not wait for the timeout of its calls', async (t) => {
    const own = await startCluster({ after: (run) => t.after(run) }, 1);
    const ownClient = new Client({ endpoints: own.endpoints });
    t.after(() => ownClient.close());
    const host = new ScriptedHost('unplugged', own.endpoints.join(','));
    host.start('--timeout', '1h');
    t.after(() => host.kill());
    const keys = new FleetKeys();
    await until('the agent is registered', () => ownClient.get(keys.host(host.id)));
    own.member(0).pause();
    host.agent.kill('SIGTERM');
    const exit = await until('the agent ends', () => host.agent.exit);
    assert.equal(exit.code, 0, host.agent.describe());
  });

  test('reports all settings in a dry run and changes nothing', async () => {
    const host = new ScriptedHost('rehearsed', endpoints());
    host.needs();
    const rehearsal = host.start('--dry-run');
    assert.equal((await rehearsal.ended()).code, 0, rehearsal.describe());
    for (const line of [
      /^dry run {2}nothing will be written, drained or rebooted, and no slot will be taken$/m,
      /^boot {5}boot-1, version /m,
      /^sources {2}file:.*need: yes, .*need: a new kernel$/m,
      /^drain {4}would run .*hook drain$/m,
      /^policy {3}limit: 20$/m,
      /^checks {3}failing: command:test -e /m,
      /^slot {5}it would wait:\n {9}a check is failing /m,
    ]) {
      assert.match(rehearsal.stdout, line);
    }
    assert.equal(await statusOf(host.id), undefined, 'the host is not registered');
    assert.equal(host.calls('drain') + host.calls('reboot'), 0);
    assert.ok(!existsSync(join(host.directory, 'state')));
  });
});
