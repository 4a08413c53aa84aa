import assert from 'node:assert/strict';
import { test } from 'node:test';
import { virtualTime } from '../../test/support/virtual-time.ts';
import { HealthPort } from './health-port.ts';

const { signal } = new AbortController();

/**
 * Each caller maps its last answer to its next report. A caller that reports nothing is not nginx.
 */
function polledBy(callers) {
  const [time, host, answers] = [virtualTime(), { isDrained: false }, {}];
  const port = new HealthPort({
    ...{ port: 8081, delayMs: 150_000, time, onProbed: () => {} },
    isDrained: () => host.isDrained,
    checkService: async () => ({ isHealthy: true }),
  });
  time.onPause = async () => {
    for (const [from, report] of Object.entries(callers)) {
      const applied = report(answers[from], time.ms);
      answers[from] = (await port.answer(applied && { from, id: 'a', applied })).text;
    }
  };
  const drain = async () => {
    host.isDrained = true;
    return (await port.awaitDrain(signal, async () => {})) ?? time.ms;
  };
  return { port, time, host, drain };
}

const nginx = (answer) => (answer === 'drained' ? 'drained' : 'up');

test('a host is up and drained as soon as the slowest nginx confirms it', async () => {
  const slow = (answer, ms) => (ms < 40_000 ? 'up' : nginx(answer));
  const { port, time, drain } = polledBy({ a: nginx, b: slow });
  await time.pause(1_000);
  assert.deepEqual(await port.rotation(), { isHealthy: true });
  assert.equal(await drain(), 40_000);
});

test('a restarted agent gives every nginx time to call', async () => {
  assert.equal(await polledBy({ a: nginx }).drain(), 15_000);
});

test('the timer never replaces a confirmation', async () => {
  const { drain } = polledBy({ a: nginx, b: () => 'up', caddy: () => undefined });
  assert.equal(await drain(), 'nginx at b has not confirmed the drain');
});

test('another caller keeps the timer', async () => {
  assert.equal(await polledBy({ a: nginx, caddy: () => undefined }).drain(), 150_500);
});

test('the confirmation of an earlier drain does not count', async () => {
  const { time, host, drain } = polledBy({ a: nginx });
  await drain();
  host.isDrained = false;
  await time.pause(5_000);
  assert.equal(await drain(), 21_000);
});

test('a silent poller prevents drains for a day, but the host stays up', async () => {
  const callers = { a: nginx, b: nginx };
  const { port, time, drain } = polledBy(callers);
  await time.pause(1_000);
  delete callers.b;
  await time.pause(3_600_000);
  assert.deepEqual(await port.rotation(), { isHealthy: true });
  assert.match(await port.whyUndrainable(), /nginx at b have stopped/);
  assert.match(await drain(), /nginx at b have stopped/);
  await time.pause(23 * 3_600_000);
  assert.deepEqual([await port.whyUndrainable(), port.whyNotDrained()], [undefined, undefined]);
});

test('a host that nginx keeps down eventually needs an operator', async () => {
  const { port, time } = polledBy({ a: () => 'failing' });
  for (const isReturning of [true, true, false]) {
    await time.pause(60_000);
    const why = 'nginx at a has this host marked down';
    assert.deepEqual(await port.rotation(), { isHealthy: false, why, isReturning });
  }
});

test('an nginx is the only load balancer if no other has checked the host, even a silent one', async () => {
  const hasOneNginx = async (callers, ms) => {
    const { port, time } = polledBy(callers);
    await time.pause(1_000);
    await time.pause(ms);
    return port.hasOneNginx();
  };
  assert.equal(await hasOneNginx({ a: nginx }, 20_000), true);
  assert.equal(await hasOneNginx({ a: nginx }, 1_000), undefined);
  assert.equal(await hasOneNginx({ a: nginx, cloud: () => undefined }, 20_000), false);
  const { port, time } = polledBy({ a: nginx });
  await port.answer({ from: 'b', id: 'b', applied: 'up' });
  await time.pause(600_000);
  assert.equal(port.hasOneNginx(), false);
});
