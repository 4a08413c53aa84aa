import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import { serveOnBlockedPort } from '../../../../test/support/network/blocked-port.ts';
import { setProxyVariables, startProxy } from '../../../../test/support/network/proxy.ts';
import { timerOverflows } from '../../../../test/support/time/timer-overflows.ts';
import { FakeRoot } from '../../test/support/fake-root.ts';
import type { CheckOutcome } from '../agent/check-outcome.ts';
import { PolicyError } from '../policy/policy-error.ts';
import { checkForms, type KeyCheck, parseCheck, runChecks } from './health-checks.ts';

const passing = { isHealthy: true };

interface Settings {
  readonly env?: NodeJS.ProcessEnv;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly keyCheck?: KeyCheck;
}

function check(texts: readonly string[], settings: Settings = {}): Promise<CheckOutcome> {
  const defaults = { env: process.env, timeoutMs: 60_000, signal: new AbortController().signal };
  return runChecks(texts.map(parseCheck), { ...defaults, ...settings });
}

async function whyFailing(result: Promise<CheckOutcome>): Promise<string> {
  const found = await result;
  assert.equal(found.isHealthy, false);
  return 'why' in found ? found.why : '';
}

async function portOf(t: TestContext, server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => new Promise<void>((resolve) => server.close(() => resolve())));
  return (server.address() as AddressInfo).port;
}

/** Returns a port on which nothing listens. */
async function closedPort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return port;
}

/** Starts a server that responds with the status in the path, and not at all to `/never`. */
async function statusServer(t: TestContext): Promise<string> {
  const server = createHttpServer((request, response) => {
    const status = Number(request.url?.slice(1));
    if (Number.isNaN(status)) return;
    response.writeHead(status, { location: '/200' });
    response.end(status === 204 ? undefined : 'x'.repeat(100_000));
  });
  t.after(() => server.closeAllConnections());
  return `http://127.0.0.1:${await portOf(t, server)}`;
}

test('a unit check passes when systemctl reports the unit as active', async (t) => {
  const root = new FakeRoot(t);
  const { env } = root;
  root.program('systemctl', 'echo active');
  assert.deepEqual(await check(['unit:nginx.service'], { env }), passing);
  assert.deepEqual(root.callsOf('systemctl'), ['is-active nginx.service']);
  root.program('systemctl', 'echo activating; exit 3');
  assert.equal(await whyFailing(check(['unit:nginx'], { env })), 'unit:nginx: is activating');
  root.program('systemctl', 'echo "Failed to connect to bus" >&2; exit 1');
  assert.match(await whyFailing(check(['unit:nginx'], { env })), /exit code 1: Failed to connect/);
});

test('a unit check fails when the host has no systemctl', async (t) => {
  const env = new FakeRoot(t).bareEnv;
  const why = await whyFailing(check(['unit:nginx'], { env }));
  assert.equal(why, 'unit:nginx: cannot tell: program "systemctl" not found');
});

test('an HTTP check passes only for status 2xx, and does not follow redirects', async (t) => {
  const base = await statusServer(t);
  assert.deepEqual(await check([`${base}/200`, `${base}/204`]), passing);
  for (const status of [301, 404, 503]) {
    const why = await whyFailing(check([`${base}/${status}`]));
    assert.equal(why, `${base}/${status}: answers ${status}`);
  }
});

test('an HTTP check fails when the server does not respond', async (t) => {
  const base = await statusServer(t);
  const why = await whyFailing(check([`${base}/never`], { timeoutMs: 50 }));
  assert.equal(why, `${base}/never: no answer within 50 ms`);
  const gone = `http://127.0.0.1:${await closedPort()}/`;
  assert.match(await whyFailing(check([gone])), /ECONNREFUSED/);
});

test('an HTTP check connects to a port that browsers refuse', async (t) => {
  assert.deepEqual(await check([await serveOnBlockedPort(t)]), passing);
});

test('an HTTP check does not take the answer of a proxy', async (t) => {
  const proxy = await startProxy(t, Number(new URL(await statusServer(t)).port));
  setProxyVariables(t, { HTTP_PROXY: proxy.url });
  // The client would use a proxy for this spelling of 127.0.0.1.
  await whyFailing(check([`http://[::ffff:127.0.0.1]:${await closedPort()}/200`]));
  assert.deepEqual(proxy.targets, []);
});

test('an HTTP check passes without the end of the body, and fails without a status', async (t) => {
  const answering = async (text: string) => {
    const server = createServer((socket) =>
      socket.on('error', () => {}).once('data', () => socket.write(text)),
    );
    return `http://127.0.0.1:${await portOf(t, server)}/`;
  };
  const endless = 'HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nup';
  assert.deepEqual(await check([await answering(endless)]), passing);
  const upgrade = 'HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n';
  assert.match(await whyFailing(check([await answering(upgrade)])), /without a response/);
});

test('a TCP check passes when the port accepts a connection', async (t) => {
  const server = createServer((socket) => socket.resume());
  const port = await portOf(t, server);
  assert.deepEqual(await check([`tcp:127.0.0.1:${port}`]), passing);
  assert.match(await whyFailing(check([`tcp:127.0.0.1:${await closedPort()}`])), /ECONNREFUSED/);
});

test('a command check passes when the command exits with 0', async () => {
  assert.deepEqual(await check(['command:test -d /']), passing);
  const why = await whyFailing(check(['command:echo full >&2; exit 4']));
  assert.equal(why, 'command:echo full >&2; exit 4: exit code 4: full');
});

test('a command check fails when the command hangs', async () => {
  const why = await whyFailing(check(['command:sleep 60'], { timeoutMs: 50 }));
  assert.equal(why, 'command:sleep 60: cannot tell: timeout after 50 ms');
});

test('a timeout beyond the 24 days of a timer lets a check finish', async (t) => {
  const overflows = timerOverflows(t);
  const keyCheck: KeyCheck = async () => ({ isGreen: true });
  assert.deepEqual(await check(['key:x'], { keyCheck, timeoutMs: 2 ** 31 }), passing);
  assert.deepEqual(overflows(), []);
});

test('a key check calls the keyCheck function', async () => {
  const asked: string[] = [];
  const keyCheck: KeyCheck = async (key) => {
    asked.push(key);
    return key === 'apps/{id}' ? { isGreen: true } : { isGreen: false, why: 'not there' };
  };
  assert.deepEqual(await check(['key:apps/{id}'], { keyCheck }), passing);
  assert.equal(await whyFailing(check(['key:x'], { keyCheck })), 'key:x: not there');
  assert.deepEqual(asked, ['apps/{id}', 'x']);
  assert.match(await whyFailing(check(['key:x'])), /has no store/);
});

test('a key check fails when keyCheck rejects or does not settle', async () => {
  let hasAborted = false;
  const silent: KeyCheck = (_key, signal) => {
    signal.addEventListener('abort', () => {
      hasAborted = true;
    });
    return new Promise(() => {});
  };
  const why = await whyFailing(check(['key:x'], { keyCheck: silent, timeoutMs: 20 }));
  assert.equal(why, 'key:x: no answer within 20 ms');
  assert.ok(hasAborted);
  const broken: KeyCheck = () => Promise.reject(new Error('no connection'));
  assert.equal(
    await whyFailing(check(['key:x'], { keyCheck: broken })),
    'key:x: cannot tell: no connection',
  );
});

test('checks run concurrently, and the result lists the failing checks', async (t) => {
  const root = new FakeRoot(t);
  const pipe = root.pipe('meet');
  // Each command waits for the other, so both exit only if they run concurrently.
  const pair = [`command:echo x > ${pipe}`, `command:cat ${pipe}`];
  const why = await whyFailing(
    check([...pair, 'command:exit 5', 'command:exit 6', 'command:true']),
  );
  assert.equal(why, 'command:exit 5: exit code 5; command:exit 6: exit code 6');
});

test('checks of every kind stop immediately when the signal aborts', async (t) => {
  const base = await statusServer(t);
  const silent = createServer();
  const port = await portOf(t, silent);
  const controller = new AbortController();
  const keyCheck: KeyCheck = () => {
    controller.abort();
    return new Promise(() => {});
  };
  const texts = [`${base}/never`, 'command:sleep 60', 'key:x', `tcp:127.0.0.1:${port}`];
  const why = await whyFailing(check(texts, { signal: controller.signal, keyCheck }));
  assert.equal(why.match(/aborted/g)?.length, 4, why);
});

test('runChecks passes when there are no checks', async () => {
  assert.deepEqual(await check([]), passing);
});

test('a TCP check accepts host names, IP addresses and IPv6', () => {
  const address = (text: string) => {
    const found = parseCheck(text);
    return found.kind === 'tcp' ? [found.host, found.port] : undefined;
  };
  assert.deepEqual(address('tcp:db.example:5432'), ['db.example', 5432]);
  assert.deepEqual(address('tcp:[::1]:80'), ['::1', 80]);
});

test('parseCheck throws with an example when a check is invalid', () => {
  const refused: readonly (readonly [string, RegExp])[] = [
    ['unit:', /unit:nginx\.service/],
    ['unit:--version', /unit:nginx\.service/],
    ['unit:a b', /unit:nginx\.service/],
    ['http:x', /full URL/],
    ['http://', /full URL/],
    ['http://a:99999/', /full URL/],
    ['https://me:secret@a/', /password/],
    ['tcp:80', /host and a port/],
    ['tcp:a:0', /host and a port/],
    ['tcp:a:65536', /host and a port/],
    ['tcp:::1:80', /host and a port/],
    ['command: ', /needs a command/],
    ['key:', /needs a key/],
  ];
  for (const [text, pattern] of refused) {
    assert.throws(
      () => parseCheck(text),
      (error: Error) => error instanceof PolicyError && pattern.test(error.message),
      text,
    );
  }
  assert.throws(
    () => parseCheck('ping:a'),
    (error: Error) => checkForms.every((form) => error.message.includes(form)),
  );
  assert.throws(
    () => parseCheck('https://me:secret@a/'),
    (error: Error) => {
      return !error.message.includes('secret');
    },
  );
});
