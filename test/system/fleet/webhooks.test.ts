import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { httpPost } from '../../../recipes/reboot-coordinator/src/webhooks/webhook-post.ts';
import { startLockstep } from '../../support/command.ts';
import { MemberWithCli } from '../../support/members/member-with-cli.ts';
import { temporaryDirectory, until } from '../../support/processes/processes.ts';

async function startReceiver(t) {
  const receiver = { url: '', status: 200, headers: {}, texts: [] as string[] };
  const server = createServer(async (request, response) => {
    receiver.texts.push(JSON.parse(Buffer.concat(await request.toArray()).toString()).text);
    response.writeHead(receiver.status, receiver.headers).end();
  });
  await once(server.listen({ host: '127.0.0.1', port: 0, signal: t.signal }), 'listening');
  return Object.assign(receiver, { url: `http://127.0.0.1:${server.address().port}/secret` });
}

describe('webhooks', () => {
  const member = new MemberWithCli();
  const status = async () => String((await member.at('reboot', 'status')).stdout);

  test('fleet set tests a new or failing webhook, and status names one that rejects messages', async (t) => {
    const receiver = await startReceiver(t);
    const set = () => member.at('reboot', 'fleet', 'set', '--notify', receiver.url);
    receiver.status = 404;
    const { exitCode, stderr } = await set();
    assert.deepEqual(
      [exitCode, /did not accept a test message \(status 404\)/.test(stderr)],
      [0, true],
    );
    assert.match(await status(), /the webhook at http:\/\/127\.0\.0\.1:\d+ is rejecting messages/);
    receiver.status = 200;
    for (const _ of ['tries it again', 'sends nothing']) assert.equal((await set()).stderr, '');
    assert.equal(receiver.texts.length, 2);
    assert.doesNotMatch(await status(), /webhook/);
    await member.at('reboot', 'fleet', 'set', '--no-notify');
  });

  test('serve reads the URL from a file', async (t) => {
    const receiver = await startReceiver(t);
    const file = join(temporaryDirectory(), 'webhook');
    writeFileSync(file, `${receiver.url}\n`);
    const words = ['reboot', 'serve', '--listen', '127.0.0.1:0', '--notify', file];
    const server = startLockstep(words, { env: member.env });
    t.after(() => [server.stop('SIGTERM'), server.done][1]);
    await server.seen('FleetLock at');
    const row = { kind: 'failed', at: Date.now(), by: 'agent', host: 'a', group: 'web' };
    await member.at('put', 'reboot.history/1', JSON.stringify(row));
    assert.equal(await until('it is told', () => receiver.texts[0]), 'a (web) has failed');
  });

  test('no header delays a message for more than a minute', async (t) => {
    const receiver = await startReceiver(t);
    Object.assign(receiver, { status: 429, headers: { 'retry-after': '1032' } });
    const fault = await httpPost(new URL(receiver.url), { text: 'a' }, t.signal);
    assert.equal(fault?.retryAfterMs, 60_000);
  });
});
