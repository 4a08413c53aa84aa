import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { AgentCheck } from './haproxy-agent-check.ts';

test('balancers get a weight, count from their second question, and are forgotten after 30 seconds', async (t) => {
  let now = 0;
  const check = new AgentCheck({ host: '127.0.0.1', port: 0, now: () => now });
  const port = await check.listen(t.signal);
  const ask = async () => (await connect(port, '127.0.0.1').toArray()).join('');
  assert.deepEqual([await ask(), check.balancers], ['100%\n', []]);
  assert.deepEqual([await ask(), check.balancers], ['100%\n', ['127.0.0.1']]);
  check.setDrained(true);
  assert.deepEqual(check.informed, []);
  assert.deepEqual([await ask(), check.informed], ['0%\n', ['127.0.0.1']]);
  now = 30_001;
  assert.deepEqual([check.balancers, check.informed], [[], []]);
});
