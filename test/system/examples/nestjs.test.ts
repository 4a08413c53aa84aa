import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startCluster } from '../../support/processes/real-cluster.ts';
import { Service, stop } from './replicas.ts';

const pathOf = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const tsconfig = pathOf('examples/17-nestjs/tsconfig.json');

test('the NestJS example has no type errors', async () => {
  const { stdout } = await promisify(execFile)(pathOf('node_modules/.bin/tsc'), ['-p', tsconfig]);
  assert.equal(stdout, '');
});

test('a NestJS method runs once per scheduled time, and moves when its replica stops', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  process.env.TSX_TSCONFIG_PATH = tsconfig;
  t.after(() => delete process.env.TSX_TSCONFIG_PATH);
  const both = new Service(
    '--import',
    import.meta.resolve('tsx'),
    pathOf('examples/17-nestjs/main.ts'),
  );
  const replicas = { one: both.start(t, endpoints, 'one'), two: both.start(t, endpoints, 'two') };
  await Promise.all([both.find(/^one: ready/), both.find(/^two: ready/)]);
  await both.find(/finished/, both.lines().length);
  const [, old] = await both.find(/^(\w+): starting/, both.lines().length);
  const next = old === 'one' ? 'two' : 'one';
  await stop(replicas[old], 'SIGTERM');
  await both.find(new RegExp(`^${next}: finished`));
  await stop(replicas[next], 'SIGTERM');
  const timesOf = (word) =>
    both.lines().flatMap((line) => (line.includes(word) ? line.split(' ').at(-1) : []));
  assert.deepEqual(timesOf('starting'), [...new Set(timesOf('starting'))]);
  assert.deepEqual(timesOf('finished'), timesOf('starting'));
  assert.equal(both.errors(), '');
});

test('the NestJS module skips disabled jobs, and fields that hide a method', async (t) => {
  const { endpoints } = await startCluster(t, 1);
  const program = `
    import { Module } from '@nestjs/common';
    import { NestFactory } from '@nestjs/core';
    import { LockstepModule, SingletonCron } from './examples/17-nestjs/lockstep-module.ts';
    let runs = 0;
    class Jobs {
      constructor() { this.hidden = undefined; }
      hidden() {}
      off() { console.log('off'); }
      on() { if (++runs === 2) void app.close(); }
    }
    for (const [name, disabled] of [['off', true], ['on', false]]) {
      const method = Object.getOwnPropertyDescriptor(Jobs.prototype, name);
      SingletonCron('* * * * * *', { name, disabled })(Jobs.prototype, name, method);
    }
    class App {}
    Module({ imports: [LockstepModule], providers: [Jobs] })(App);
    const app = await NestFactory.createApplicationContext(App, { logger: ['error', 'warn'] });
  `;
  const output = await promisify(execFile)(
    process.execPath,
    ['--import', 'tsx', '--input-type=module', '--eval', program],
    {
      cwd: pathOf(''),
      env: { ...process.env, TSX_TSCONFIG_PATH: tsconfig, LOCKSTEP_ENDPOINTS: endpoints.join() },
    },
  );
  assert.deepEqual(output, { stdout: '', stderr: '' });
});
