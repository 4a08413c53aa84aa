/**
 * Compiles and runs the Go programs of the manual. The first compilation of etcd's client takes
 * about a minute.
 */
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { test } from 'node:test';
import { until } from '../../support/processes/processes.ts';
import { codeOf } from '../manual/blocks.ts';
import { Shell } from '../manual/shell.ts';

/** The folder in which Debian installs the sources of Go packages. */
const goPath = '/usr/share/gocode';
const skip =
  !existsSync(`${goPath}/src/go.etcd.io/etcd/clientv3`) &&
  "install Debian's packages golang-go and golang-etcd-server-dev";

/** Builds `./program`. Debian has version 3.4 of the client, with its earlier import path. */
async function build(shell: Shell, source: string): Promise<void> {
  const forDebian = source.replaceAll('etcd/client/v3', 'etcd/clientv3');
  writeFileSync(`${shell.folder}/program.go`, shell.translate(forDebian));
  // The home folder has the cache of the compiler.
  await shell.run('go build program.go', { GO111MODULE: 'off', GOPATH: goPath, HOME: homedir() });
}

test('the Go lines of the manual print a change', { skip }, async (t) => {
  const shell = await Shell.open(t);
  const [lines] = codeOf('docs/guide/connect.md: Python, Go and other languages', 'go');
  const imports = 'import ("context"; "fmt"; "log"; clientv3 "go.etcd.io/etcd/client/v3")';
  await build(shell, `package main\n${imports}\nfunc main() {\n${lines}}\n`);
  await shell.serve();
  await shell
    .start('./program')
    .said(/^config\/color blue\n/, () => shell.run('lockstep put config/color blue'));
});

test('the Go program in the guide waits for a lock held by the CLI', { skip }, async (t) => {
  const shell = await Shell.open(t);
  await build(shell, codeOf('docs/guide/connect.md: Locking from Go', 'go')[0]);
  await shell.serve();
  const holder = shell.start('lockstep lock nightly');
  await holder.said(/^nightly\//);
  const program = shell.start('./program');
  await until('the program waits', async () =>
    (await shell.run('lockstep inspect lock nightly')).includes('1 waiting'),
  );
  assert.equal(program.output(), '');
  await holder.stop();
  assert.deepEqual([await program.exit, program.output()], ['0', 'written under the lock: true\n']);
  assert.match(await shell.run('lockstep inspect lock nightly'), /is free/);
});
