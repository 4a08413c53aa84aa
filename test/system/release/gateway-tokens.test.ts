/**
 * Watches through a gateway to an etcd with users, after their tokens have expired or were stolen.
 */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { describe, type TestContext, test } from 'node:test';
import { until } from '../../support/processes/processes.ts';
import { addAda, jwtFlag, startWithUsers } from '../support/gateway-users.ts';

const has = (program: string): boolean => spawnSync(program, ['version']).error === undefined;
const skip = has('etcd') && has('etcdctl') ? false : 'etcd and etcdctl are missing';
/** The gateway checks tokens once a minute. */
const checkMs = 60_000;

/** Collects what an event stream sends until it ends. */
class Stream {
  text = '';
  isOver = false;

  constructor(t: TestContext, address: string, password: string) {
    const stop = new AbortController();
    t.after(() => stop.abort());
    const headers = { authorization: `Basic ${btoa(`ada:${password}`)}` };
    void this.#read(`http://${address}/v1/watch?prefix=config/`, headers, stop.signal);
  }

  async #read(url: string, headers: Record<string, string>, signal: AbortSignal): Promise<void> {
    try {
      const { body } = await fetch(url, { headers, signal });
      for await (const part of body ?? []) this.text += Buffer.from(part).toString();
    } catch {}
    this.isOver = true;
  }

  async has(text: string): Promise<void> {
    await until(`the stream has ${text}`, () => this.text.includes(text), {
      describe: () => this.text,
    });
  }
}

// Both tests wait for the checks most of the time.
describe('through a gateway', { concurrency: 2 }, () => {
  test('the stream of a stolen password ends although the owner watches the same keys', {
    skip,
  }, async (t) => {
    const { endpoints, client, auth } = await startWithUsers(t, {});
    const [address = ''] = endpoints;
    for (const change of ['password', 'user'] as const) {
      const old = change === 'password' ? 'old' : 'new';
      const thief = new Stream(t, address, old);
      await thief.has('watching from');
      if (change === 'user') await auth.deleteUser('ada');
      if (change === 'user') await addAda(auth, 'newer');
      else await auth.changePassword('ada', 'new');
      const owner = new Stream(t, address, change === 'user' ? 'newer' : 'new');
      await owner.has('watching from');
      await until('the stream of the thief has ended', () => thief.isOver, {
        withinMs: checkMs + 10_000,
      });
      assert.match(thief.text, /"reason":"permission_denied"/);
      await client.put('config/secret', change);
      await owner.has(`"value":"${change}"`);
      assert.doesNotMatch(thief.text, /config\/secret.*config\/secret/s);
    }
  });

  test('etcdctl and streams with a password continue when their JWT has expired', {
    skip,
  }, async (t) => {
    const { endpoints, client } = await startWithUsers(t, { flags: jwtFlag(40) });
    const [address = ''] = endpoints;
    const args = ['--endpoints', address, '--user', 'ada:old', 'watch', 'config/', '--prefix'];
    const etcdctl = spawn('etcdctl', args, { env: { ...process.env, ETCDCTL_API: '3' } });
    t.after(() => etcdctl.kill('SIGKILL'));
    let output = '';
    for (const stream of [etcdctl.stdout, etcdctl.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        output += text;
      });
    }
    const stream = new Stream(t, address, 'old');
    const from = performance.now();
    let written = 0;
    // Two checks after the first token has expired.
    while (performance.now() - from < 2 * checkMs + 15_000) {
      await client.put('config/a', `value ${++written}`);
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
    await until('the last value arrives', () => output.includes(`value ${written}\n`), {
      describe: () => output.slice(-1_000),
    });
    assert.equal(etcdctl.exitCode, null);
    await stream.has(`"value":"value ${written}"`);
    assert.equal(stream.isOver, false);
    const values = [...output.matchAll(/^value (\d+)$/gm)].map(([, number]) => Number(number));
    const [first = 0] = values;
    assert.ok(first <= 3);
    assert.deepEqual(
      values,
      Array.from({ length: written - first + 1 }, (_, at) => first + at),
    );
  });
});
