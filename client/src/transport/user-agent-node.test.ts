import assert from 'node:assert/strict';
import { test } from 'node:test';
import { userAgentOf } from './user-agent-node.ts';

for (const [argv, execArgv, program] of [
  [['/srv/billing.js', '--password=secret'], [], 'billing.js'],
  [['/srv/billing/dist/index.js'], ['--enable-source-maps'], 'billing/index.js'],
  [['/srv/zürich (old).js'], [], 'z%C3%BCrich%20_old_.js'],
  [['/run/secrets/token'], ['-e', 'code'], 'node'],
  [['/run/secrets/token'], ['--eval=code'], 'node'],
  [['/run/secrets/token'], ['-pe', 'code'], 'node'],
  [['-', '/run/secrets/token'], [], 'node'],
  [[], [], 'node'],
]) {
  test(`[W-109] node ${[...execArgv, ...argv].join(' ')} calls itself ${program}`, () => {
    const header = userAgentOf('web-1', { argv: ['/usr/bin/node', ...argv], execArgv, pid: 7 });
    assert.equal(header, `lockstep (program=${program}; host=web-1; pid=7)`);
  });
}
