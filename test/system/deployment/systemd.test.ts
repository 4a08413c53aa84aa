/**
 * Tests how the long-running commands work with systemd: notifications, the watchdog and SIGHUP.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { handshake } from '../../../server/test/support/tls-calls.ts';
import { TestAuthority } from '../../support/certificates.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { atExit, Program, temporaryDirectory, until } from '../../support/processes/processes.ts';

const python = '/usr/bin/python3';
const missing = [python, '/usr/bin/perl'].find((program) => !existsSync(program));
const skip = missing === undefined ? false : `there is no ${missing}`;

/** The socket of systemd, which accepts only messages of the main process. */
class FakeSystemd {
  readonly path = join(temporaryDirectory(), 'notify');
  readonly #child: ChildProcess;
  #output = '';

  constructor() {
    const script = fileURLToPath(
      new URL('../../support/processes/notify-socket.py', import.meta.url),
    );
    this.#child = spawn(python, [script, this.path], { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text;
    });
    atExit(() => this.#child.kill());
  }

  async listening(): Promise<void> {
    await until('the socket is open', () => this.#output.startsWith('listening'));
  }

  stop(): void {
    this.#child.kill();
  }

  count(program: Program, message: string): number {
    return this.#output.split('\n').filter((line) => line === `${program.pid} ${message}`).length;
  }

  async receives(program: Program, message: string, times = 1): Promise<void> {
    const describe = () => `${this.#output}\n${program.describe()}`;
    const isDone = () => this.count(program, message) >= times;
    await until(`${times} times ${message}`, isDone, { describe });
  }
}

async function memberFlags(): Promise<string[]> {
  const port = await freePortRun(2);
  const small = ['--wal-segment-bytes', '1048576'];
  return ['serve', '--listen', `127.0.0.1:${port}`, '--data-dir', temporaryDirectory(), ...small];
}

function run(t: TestContext, words: readonly string[], variables = {}): Program {
  const program = new Program(words, { variables });
  t.after(() => program.kill('SIGKILL'));
  return program;
}

describe('notifications of systemd', { skip }, () => {
  const systemd = new FakeSystemd();
  const variables = { NOTIFY_SOCKET: systemd.path };
  before(() => systemd.listening());
  after(() => systemd.stop());

  test('a member reports that it is ready, alive and stopping', async (t) => {
    const member = run(t, await memberFlags(), { ...variables, WATCHDOG_USEC: '100000' });
    await systemd.receives(member, 'WATCHDOG=1', 3);
    assert.equal(systemd.count(member, 'READY=1'), 1);
    member.kill('SIGTERM');
    await systemd.receives(member, 'STOPPING=1');
    assert.equal((await member.ended()).code, 0);
  });

  test('a member without a majority reports that it is ready', async (t) => {
    const flags = await memberFlags();
    const own = Number(flags[2]?.split(':')[1]) + 1;
    const cluster = `a=127.0.0.1:${own},b=127.0.0.1:${await freePortRun(1)}`;
    const member = run(t, [...flags, '--name', 'a', '--initial-cluster', cluster], variables);
    await systemd.receives(member, 'READY=1');
    assert.doesNotMatch(member.stdout, /ready to serve client requests/);
  });

  test('the reboot agent and the reboot server report that they are ready and stopping', async (t) => {
    const listen = ['--listen', '127.0.0.1:0'];
    const agent = ['--group', 'web', '--id', 'a', '--state-dir', temporaryDirectory()];
    for (const words of [
      ['serve', ...listen],
      ['agent', ...agent],
    ]) {
      const program = run(t, ['reboot', ...words], variables);
      await systemd.receives(program, 'READY=1');
      program.kill('SIGHUP');
      program.kill('SIGTERM');
      await systemd.receives(program, 'STOPPING=1');
      assert.equal((await program.ended()).code, 0, program.describe());
    }
  });
});

test('without Perl, a member notifies systemd by systemd-notify', async (t) => {
  const directory = temporaryDirectory();
  const calls = join(directory, 'calls');
  const command = join(directory, 'systemd-notify');
  writeFileSync(command, `#!/bin/sh\necho "$NOTIFY_SOCKET $1" >>'${calls}'\n`);
  chmodSync(command, 0o755);
  const socket = join(directory, 'notify');
  const variables = { NOTIFY_SOCKET: socket, PATH: directory };
  run(t, await memberFlags(), variables);
  const text = await until('the call', () => readFileSync(calls, 'utf8') || undefined);
  assert.equal(text, `${socket} READY=1\n`);
});

test('SIGHUP reloads the certificates of a member and of the reboot server', async (t) => {
  const authority = new TestAuthority(t);
  const listen = await memberFlags();
  const reboot = ['reboot', 'serve', '--listen', '127.0.0.1:0'];
  for (const [words, address] of [
    [listen, /"clientAddress":"127\.0\.0\.1:(\d+)"/],
    [reboot, /https:\/\/127\.0\.0\.1:(\d+)/],
  ] as const) {
    const { certFile, keyFile } = authority.issue('server');
    const program = run(t, [...words, '--cert-file', certFile, '--key-file', keyFile]);
    const port = Number((await program.said(address))[1]);
    const renewed = authority.issue('renewed');
    authority.file('server.pem', renewed.cert);
    authority.file('server-key.pem', renewed.key);
    program.kill('SIGHUP');
    await until('the new certificate is in use', async () => {
      const socket = await handshake(port, { ca: authority.ca });
      const { CN } = socket.getPeerCertificate().subject;
      socket.destroy();
      return CN === 'renewed';
    });
    assert.equal(program.exit, undefined);
  }
});
