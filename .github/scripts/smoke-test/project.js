// A temporary project with Lockstep installed, its member, and the processes that run in it.
import assert from 'node:assert/strict';
import { execSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const waitMsMax = 90_000;

export async function until(what, isDone, describe = () => '') {
  const deadline = Date.now() + waitMsMax;
  while (!(await isDone())) {
    assert.ok(Date.now() < deadline, `timed out until ${what}\n${describe()}`);
    await sleep(50);
  }
}

class NodeProcess {
  stdout = '';
  stderr = '';

  constructor(child) {
    this.child = child;
    for (const name of ['stdout', 'stderr']) {
      child[name].setEncoding('utf8').on('data', (text) => {
        this[name] += text;
      });
    }
    /** Resolves with the exit code or the signal. */
    this.ended = once(child, 'close').then(([code, signal]) => code ?? signal);
  }

  get output() {
    return this.stdout + this.stderr;
  }

  async said(pattern) {
    const describe = () => this.output;
    await until(`the output matches ${pattern}`, () => pattern.test(this.output), describe);
  }

  kill(signal = 'SIGKILL') {
    this.child.kill(signal);
    return this.ended;
  }
}

export class Project {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-smoke-'));
  /** Has a space and a non-ASCII letter on purpose. */
  dataDir = 'data ü';
  address = '';
  member;
  #cli;
  #processes = [];

  /** @param cliPackage the installed package that has the CLI. */
  constructor(tarballs, cliPackage) {
    for (const file of tarballs) copyFileSync(file, this.path(basename(file)));
    this.write('package.json', '{}');
    const names = tarballs.map((file) => `./${basename(file)}`).join(' ');
    this.shell(`npm install --no-audit --no-fund ${names}`);
    cpSync(new URL('programs', import.meta.url), this.directory, { recursive: true });
    const { bin } = JSON.parse(this.read(join('node_modules', cliPackage, 'package.json')));
    this.#cli = this.path('node_modules', cliPackage, bin.lockstep);
  }

  path(...names) {
    return join(this.directory, ...names);
  }

  read(name) {
    return readFileSync(this.path(name), 'utf8');
  }

  write(name, content) {
    writeFileSync(this.path(name), content);
  }

  get #env() {
    return this.address ? { ...process.env, LOCKSTEP_ENDPOINTS: this.address } : process.env;
  }

  /** Uses a shell, because npm and installed commands are batch files on Windows. */
  shell(command) {
    return execSync(command, { cwd: this.directory, env: this.#env, encoding: 'utf8' }).trim();
  }

  start(script, ...args) {
    const options = { cwd: this.directory, env: this.#env, execArgv: [], silent: true };
    const started = new NodeProcess(fork(script, args, options));
    this.#processes.push(started);
    return started;
  }

  startCli(...args) {
    return this.start(this.#cli, ...args);
  }

  /** Returns the output of a program that must succeed. */
  async run(script, ...args) {
    const program = this.start(script, ...args);
    assert.equal(await program.ended, 0, program.output);
    return program.stdout.trim();
  }

  cli(...args) {
    return this.run(this.#cli, ...args);
  }

  /** Returns the error message of a command that must fail. */
  async rejected(...args) {
    const program = this.startCli(...args);
    assert.notEqual(await program.ended, 0, program.output);
    return program.stderr;
  }

  /** Starts the member on a free port, and waits until it has its final cluster version. */
  async serve(dataDir = this.dataDir) {
    const member = this.startCli('serve', '--data-dir', dataDir, '--listen', '127.0.0.1:0');
    const [{ clientAddress }] = await Promise.race([
      once(member.child, 'message'),
      member.ended.then(() => assert.fail(`the member has exited: ${member.output}`)),
    ]);
    Object.assign(this, { member, dataDir, address: clientAddress });
    const post = { method: 'POST', body: '{}' };
    await until('the cluster version has increased', async () => {
      const response = await fetch(`http://${clientAddress}/v1/maintenance.status`, post);
      return (await response.json()).clusterVersion > 1;
    });
  }

  async remove() {
    await Promise.all(this.#processes.map((one) => one.kill()));
    rmSync(this.directory, { recursive: true, maxRetries: 5 });
  }
}
