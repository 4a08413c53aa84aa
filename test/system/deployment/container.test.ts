/** The health check of the container image, in a process namespace as in a container. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtCommand } from '../../support/built-command.ts';
import { run } from '../../support/installed-package.ts';
import { freePortRun } from '../../support/ports.ts';
import { lockstep, temporaryDirectory } from '../../support/processes.ts';

const image = readFileSync(new URL('../../../packaging/Dockerfile', import.meta.url), 'utf8');
const check: string[] = JSON.parse(/^HEALTHCHECK .* CMD (\[.*\])$/m.exec(image)?.[1] ?? '[]');

const own = ['--pid', '--fork', '--mount-proc', '--kill-child=KILL'];
const container = [own, ['--user', '--map-root-user', ...own]].find(
  (options) => spawnSync('unshare', [...options, 'true']).status === 0,
);
const noContainer = container === undefined && 'process namespaces are not permitted';

/** Prints the exit code of the health check before a member runs, while it runs, is stopped, and after its end. */
const script = `
lockstep() { "${process.execPath}" "${builtCommand}" "$@"; }
${check.join(' ')}; echo "before $?"
"${process.execPath}" "${builtCommand}" serve "$@" >log 2>&1 & member=$!
until grep -q '"event":"ready"' log; do kill -0 $member || { cat log; exit 1; }; sleep 0.2; done
${check.join(' ')}; echo "running $?"
kill -STOP $member; ${check.join(' ')} --timeout 500ms; echo "stopped $?"
kill -CONT $member; kill $member; wait $member
${check.join(' ')}; echo "ended $?"
`;

test('the health check needs no port, certificate or user', { skip: noContainer }, async () => {
  const directory = temporaryDirectory();
  assert.equal((await lockstep(['certs', 'dev'], { directory })).code, 0);
  const certificates = ['server.pem', 'server-key.pem', 'ca.pem'].map((name) =>
    join(directory, 'certs', name),
  );
  const settings = [
    ...['--listen', `127.0.0.1:${await freePortRun(2)}`, '--data-dir', 'data'],
    ...['--cert-file', '--key-file', '--trusted-ca-file'].flatMap((flag, at) => [
      flag,
      certificates[at] ?? '',
    ]),
  ];
  const { stdout } = await run(
    'unshare',
    [...(container ?? []), 'sh', '-c', script, 'sh', ...settings],
    {
      cwd: directory,
      env: { PATH: process.env.PATH, ETCD_ROOT_PASSWORD: 'secret' },
    },
  );
  const codes = stdout.split('\n').filter((line) => /^\w+ \d+$/.test(line));
  assert.deepEqual(codes, ['before 1', 'running 0', 'stopped 1', 'ended 1']);
});
