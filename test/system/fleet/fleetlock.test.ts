import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { closeOf } from '../../../server/test/support/socket-close.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  http,
  lockstep,
  Program,
  temporaryDirectory,
  until,
} from '../../support/processes/processes.ts';
import { MemberProcess, planMembers } from '../../support/processes/real-cluster.ts';
import {
  curlArguments,
  type FleetLockRow,
  fleetLockTable,
  sentBody,
  token,
} from './fleetlock-table.ts';

interface Run {
  readonly code: number | null;
  readonly output: string;
}

async function run(file: string, words: readonly string[], input = ''): Promise<Run> {
  const child = spawn(file, words, { stdio: 'pipe' });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  }
  child.stdin.on('error', () => {}); // curl may exit before it reads the whole body.
  child.stdin.end(input);
  const [code] = await once(child, 'close');
  return { code, output };
}

interface Seen {
  readonly status: number;
  readonly kind: string;
  readonly head: string;
  readonly text: string;
}

async function curl(row: FleetLockRow, base: string): Promise<Seen> {
  const { output } = await run('curl', curlArguments(row, base), sentBody(row));
  // Removes the interim response "100 Continue".
  const answer = output.replace(/^HTTP\/1\.1 100 Continue\r\n\r\n/, '');
  const end = answer.indexOf('\r\n\r\n');
  const [head, text] = [answer.slice(0, end + 2), answer.slice(end + 4)];
  const status = Number(/^HTTP\/1\.1 (\d+)/.exec(head)?.[1]);
  const kind = text === '' ? 'ok' : String((JSON.parse(text) as { kind?: unknown }).kind);
  return { status, kind, head, text };
}

async function oneMember(): Promise<MemberProcess> {
  const [plan] = await planMembers(1);
  assert(plan !== undefined);
  const member = new MemberProcess(plan);
  member.start();
  await member.ready();
  return member;
}

async function serveReboots(member: MemberProcess, ...words: string[]) {
  const program = new Program([
    ...['reboot', 'serve', '--listen', '127.0.0.1:0', '--hold', '1s'],
    ...['--endpoints', member.address, ...words],
  ]);
  const [, base = ''] = await program.said(/FleetLock at (https?:\/\/127\.0\.0\.1:\d+)/);
  return { program, base, address: base.replace(/^https?:\/\//, '') };
}

async function declare(member: MemberProcess, group: string, more: object = {}): Promise<void> {
  const policy = JSON.stringify({ limit: { count: 1 }, ...more });
  const words = ['put', `reboot/groups/${group}`, policy, '--endpoints', member.address];
  assert.equal((await lockstep(words)).code, 0);
}

/** Returns whether the host requests a reboot; undefined if the host is unknown. */
async function requestsReboot(member: MemberProcess, id: string): Promise<boolean | undefined> {
  const words = ['get', `reboot/hosts/${id}`, '--print-value-only'];
  const { stdout } = await lockstep([...words, '--endpoints', member.address]);
  return JSON.parse(stdout || '{}').request?.isAsking;
}

describe('the FleetLock server of "lockstep reboot serve"', () => {
  let member: MemberProcess;
  let server: Awaited<ReturnType<typeof serveReboots>>;

  before(async () => {
    member = await oneMember();
    for (const group of ['web', 'db']) await declare(member, group);
    const tokenSha256 = createHash('sha256').update(token).digest('hex');
    await declare(member, 'vault', { tokenSha256 });
    server = await serveReboots(member);
    await until(
      'the server is healthy',
      async () => (await http(server.address, '/healthz')).status === 200,
    );
  });
  after(async () => {
    server.program.kill('SIGKILL');
    await member.kill();
  });

  test('fleetLockTable has at least 40 rows', () => {
    assert.ok(fleetLockTable.length >= 40, `${fleetLockTable.length}`);
  });

  test('sends the expected response to each request in fleetLockTable, and never a redirect', async () => {
    for (const row of fleetLockTable) {
      const { status, kind, head, text } = await curl(row, server.base);
      assert.deepEqual([status, kind], [row.status, row.kind], `${row.what}: ${head}${text}`);
      assert.doesNotMatch(head, /^location:/im, row.what);
      if (row.answers !== undefined) assert.match(head, row.answers, row.what);
      if (status === 200) continue;
      assert.match(head, /^content-type: application\/json\r$/im, row.what);
      const { value } = JSON.parse(text) as { value: string };
      assert.ok(value.length > 10, `${row.what}: ${value}`);
    }
  });

  test('counts responses by call, code and kind in its metrics', async () => {
    const { body } = await http(server.address, '/metrics');
    const count = (call: string, code: number, kind: string): number =>
      Number(
        new RegExp(`answers_total\\{call="${call}",code="${code}",kind="${kind}"\\} (\\d+)`).exec(
          body,
        )?.[1],
      );
    const rows = fleetLockTable.filter(
      ({ path, status, kind }) => path === '/v1/pre-reboot' && status === 400 && kind === 'bad_id',
    );
    assert.ok(count('pre-reboot', 400, 'bad_id') >= rows.length, body);
    assert.ok(count('steady-state', 200, 'ok') >= 1, body);
    assert.ok(count('other', 404, 'not_found') >= 1, body);
  });

  test('answers a held request as soon as the slot is free', async () => {
    // curl gives up long before the end of the hold.
    const { program, base } = await serveReboots(member, '--hold', '25m');
    await curl({ what: '', path: '/v1/steady-state', host: 'd@db', status: 200, kind: '' }, base);
    const first = await curl({ what: '', host: 'one@db', status: 200, kind: '' }, base);
    assert.equal(first.status, 200);
    const held = curl({ what: '', host: 'two@db', status: 200, kind: '' }, base);
    await until('the request waits', async () => {
      const { body } = await http(base.replace('http://', ''), '/metrics');
      return /lockstep_reboot_waiting\{group="db"\} 1/.test(body);
    });
    await curl({ what: '', path: '/v1/steady-state', host: 'one@db', status: 200, kind: '' }, base);
    assert.equal((await held).status, 200);
    await curl({ what: '', path: '/v1/steady-state', host: 'two@db', status: 200, kind: '' }, base);
    program.kill('SIGTERM');
    assert.equal((await program.ended()).code, 0);
  });

  test('withdraws the request of a client that disconnects while it waits', async () => {
    const one = { what: '', host: 'one@web', status: 200, kind: '' };
    assert.equal((await curl(one, server.base)).status, 200);
    const { program, base } = await serveReboots(member, '--hold', '15s');
    const waiting = spawn('curl', curlArguments({ ...one, host: 'gone@web' }, base), {
      stdio: 'pipe',
    });
    waiting.stdin.end(sentBody({ ...one, host: 'gone@web' }));
    await until(
      'the host requests a reboot',
      async () => (await requestsReboot(member, 'gone')) === true,
    );
    waiting.kill('SIGKILL');
    await until(
      'the request is withdrawn',
      async () => (await requestsReboot(member, 'gone')) === false,
    );
    await curl({ ...one, path: '/v1/steady-state' }, base);
    assert.equal((await curl({ ...one, host: 'other@web' }, base)).status, 200);
    await curl({ ...one, path: '/v1/steady-state', host: 'other@web' }, base);
    program.kill('SIGTERM');
    await program.ended();
  });

  test('times out a body that does not arrive, and refuses input that is not HTTP', async () => {
    const slow = connect(Number(server.address.split(':')[1]), '127.0.0.1');
    slow.setEncoding('utf8');
    slow.write(
      'POST /v1/pre-reboot HTTP/1.1\r\nhost: x\r\nfleet-lock-protocol: true\r\ncontent-length: 9\r\n\r\n{',
    );
    const answers: string[] = [];
    slow.on('data', (text: string) => answers.push(text));
    const [, wrong] = await Promise.all([
      closeOf(slow),
      run('bash', [
        '-c',
        `exec 3<>/dev/tcp/127.0.0.1/${server.address.split(':')[1]}; printf 'hello\\r\\n\\r\\n' >&3; cat <&3`,
      ]),
    ]);
    assert.match(answers.join(''), /^HTTP\/1\.1 408 .*"kind":"body_timeout"/s);
    assert.match(wrong.output, /^HTTP\/1\.1 400 .*"kind":"not_http"/s);
  });

  test('answers 503 with Retry-After while the store is unreachable, and 200 when the store is back', async () => {
    const own = await oneMember();
    await declare(own, 'web');
    const { program, base, address } = await serveReboots(own);
    await until(
      'the server is healthy',
      async () => (await http(address, '/healthz')).status === 200,
    );
    await own.kill();
    const row = { what: '', path: '/v1/pre-reboot', host: 'a@web', status: 503, kind: '' };
    const { status, kind, head } = await curl(row, base);
    assert.deepEqual([status, kind], [503, 'store_unavailable']);
    assert.match(head, /^retry-after: \d+\r$/im);
    await until(
      'the server is unhealthy',
      async () => (await http(address, '/healthz')).status === 503,
    );
    own.start();
    await until('the server grants the slot', async () => (await curl(row, base)).status === 200, {
      withinMs: 40_000,
    });
    program.kill('SIGINT');
    assert.equal((await program.ended()).code, 0, program.describe());
    assert.match(program.stderr, /granted a in web, slot 1, by coordinator/);
    await own.kill();
  });

  test('is unhealthy if its user may read the fleet, but may not coordinate it', async (t) => {
    const own = await oneMember();
    t.after(() => own.kill());
    for (const line of [
      'user add root:pw',
      'user grant-role root root',
      'role add reader',
      'role grant-permission reader read reboot --prefix',
      'user add ada:pw',
      'user grant-role ada reader',
      'auth enable',
    ])
      assert.equal((await lockstep([...line.split(' '), '--endpoints', own.address])).code, 0);
    const { program, address } = await serveReboots(own, '--user', 'ada:pw');
    t.after(() => program.kill('SIGKILL'));
    await program.said(/permission denied/);
    await until('the server has read the fleet', async () =>
      /^lockstep_reboot_up 1$/m.test((await http(address, '/metrics')).body),
    );
    assert.equal((await http(address, '/healthz')).status, 503);
  });

  test('answers held requests when the server stops', async () => {
    const one = { what: '', host: 'one@web', status: 200, kind: '' };
    assert.equal((await curl(one, server.base)).status, 200);
    const { program, base } = await serveReboots(member, '--hold', '20s');
    const held = curl({ ...one, host: 'late@web' }, base);
    // Waits for this host: requests of earlier, disconnected clients may still be recorded.
    await until(
      'the host requests a reboot',
      async () => (await requestsReboot(member, 'late')) === true,
    );
    program.kill('SIGTERM');
    const { status, kind } = await held;
    assert.deepEqual([status, kind], [503, 'stopping']);
    assert.equal((await program.ended()).code, 0);
    await curl({ ...one, path: '/v1/steady-state' }, server.base);
  });

  test('"lockstep reboot fleetlock" reports the result in its exit code', async () => {
    const ask = (command: string, id: string, ...more: string[]) =>
      lockstep([
        ...['reboot', 'fleetlock', command, '--url', `${server.base}/`, '--id', id],
        ...(more.includes('--group') ? more : ['--group', 'db', ...more]),
      ]);
    assert.equal((await ask('lock', 'job-1')).code, 0);
    const full = await ask('lock', 'job-2', '--wait', '2s');
    assert.equal(full.code, 121);
    assert.match(full.stderr, /no slot became available within 2s: 423 failed_lock_semaphore_full/);
    const waiting = ask('lock', 'job-2');
    assert.equal((await ask('unlock', 'job-1')).code, 0);
    assert.equal((await waiting).code, 0);
    assert.equal((await ask('unlock', 'job-2')).code, 0);
    const unknown = await ask('lock', 'job-1', '--group', 'bd');
    assert.equal(unknown.code, 1);
    assert.match(unknown.stderr, /rejected: 400 unknown_group: group "bd" is not declared/);
    const file = join(temporaryDirectory(), 'token');
    writeFileSync(file, `${token}\n`);
    assert.equal((await ask('lock', 'job-1', '--group', 'vault')).code, 1);
    const shown = ['--group', 'vault', '--token-file', file];
    assert.equal((await ask('lock', 'job-1', ...shown)).code, 0);
    assert.equal((await ask('unlock', 'job-1', ...shown)).code, 0);
  });

  test('"lockstep reboot fleetlock" exits with 2 if no server answers', async () => {
    const [port] = await freePorts(1);
    const { code, stderr } = await lockstep([
      ...['reboot', 'fleetlock', 'lock', '--url', `http://127.0.0.1:${port}`],
      ...['--group', 'web', '--id', 'x', '--timeout', '1s'],
    ]);
    assert.equal(code, 2);
    assert.match(stderr, /no response from 127\.0\.0\.1:\d+: .*ECONNREFUSED/);
  });

  test('accepts only certificates of its client CA, each for its own group', async () => {
    const home = temporaryDirectory();
    await certificates(home);
    const at = (file: string): string => join(home, file);
    const { program, base } = await serveReboots(
      member,
      ...['--cert-file', at('server.pem'), '--key-file', at('server.key')],
      ...['--client-ca', at('ca.pem'), '--client-cert-groups', '--base-path', '/locks/'],
    );
    const as = (name: string): string[] => [
      ...['--cacert', at('ca.pem'), '--cert', at(`${name}.pem`), '--key', at(`${name}.key`)],
    ];
    const row = { what: '', path: '/locks//v1/steady-state', host: 'a@web', status: 200, kind: '' };
    assert.equal((await curl({ ...row, curl: as('web') }, base)).status, 200);
    const wrong = await curl({ ...row, host: 'a@db', curl: as('web') }, base);
    assert.deepEqual([wrong.status, wrong.kind], [403, 'wrong_certificate']);
    // A certificate of db must not move or release a host of web.
    const moved = await curl({ ...row, host: 'a@db', curl: as('unit') }, base);
    assert.deepEqual([moved.status, moved.kind], [403, 'wrong_certificate']);
    assert.equal((await curl({ ...row, host: 'own@db', curl: as('unit') }, base)).status, 200);
    const none = await run(
      'curl',
      curlArguments({ ...row, curl: ['--cacert', at('ca.pem')] }, base),
    );
    assert.notEqual(none.code, 0, none.output);
    const foreign = await run('curl', curlArguments({ ...row, curl: as('stranger') }, base));
    assert.notEqual(foreign.code, 0, foreign.output);
    const outside = await curl({ ...row, path: '/v1/steady-state', curl: as('web') }, base);
    assert.equal(outside.kind, 'not_found');
    program.kill('SIGTERM');
    assert.equal((await program.ended()).code, 0);
  });
});

/**
 * Creates a CA and certificates for a server, a client of the group `web` (by common name), a
 * client of `db` (by organisational unit), and a self-signed client.
 */
async function certificates(home: string): Promise<void> {
  const at = (file: string): string => join(home, file);
  const openssl = async (...words: string[]): Promise<void> => {
    const { code, output } = await run('openssl', words);
    assert.equal(code, 0, output);
  };
  const key = (name: string): string[] => [
    '-newkey',
    'rsa:2048',
    '-nodes',
    '-keyout',
    at(`${name}.key`),
  ];
  const self = async (name: string, subject: string): Promise<void> =>
    openssl(
      'req',
      '-x509',
      ...key(name),
      '-out',
      at(`${name}.pem`),
      '-days',
      '2',
      '-subj',
      subject,
    );
  await self('ca', '/CN=authority');
  await self('stranger', '/CN=web');
  writeFileSync(at('names'), 'subjectAltName=IP:127.0.0.1');
  for (const [name, subject] of [
    ['server', '/CN=server'],
    ['web', '/CN=web'],
    ['unit', '/OU=db/CN=any'],
  ] as const) {
    await openssl('req', '-new', ...key(name), '-out', at(`${name}.csr`), '-subj', subject);
    await openssl(
      ...['x509', '-req', '-in', at(`${name}.csr`), '-CA', at('ca.pem'), '-CAkey', at('ca.key')],
      ...['-CAcreateserial', '-out', at(`${name}.pem`), '-days', '2', '-extfile', at('names')],
    );
  }
  assert.match(readFileSync(at('server.pem'), 'utf8'), /BEGIN CERTIFICATE/);
}
