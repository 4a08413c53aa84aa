/** CI runs one scenario on containers. `npm run release:check -- --full` runs them all. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Program } from '../../support/processes/processes.ts';
import { sourceFlags } from '../../support/processes/source-flags.ts';
import { debianForContainers } from './container/image.ts';
import { whyNoContainers } from './container/requirements.ts';
import { shellInRoot } from './shell.ts';

const runner = fileURLToPath(new URL('run.ts', import.meta.url));

function containers(args, { executable = process.execPath, prefix = [], variables = {} } = {}) {
  const words = [...prefix, ...sourceFlags, runner, 'containers', ...args];
  return new Program(words, { executable, variables });
}

describe('container hosts', { skip: whyNoContainers() }, () => {
  // A test of its own, because a machine's first run spends a minute in debootstrap.
  test('the image is Debian 12 with a pending security update', async () => {
    const { root } = await debianForContainers('bookworm');
    assert.match(await shellInRoot(root, 'cat /etc/debian_version'), /^12\./);
    assert.match(
      await shellInRoot(root, 'apt-get -s upgrade'),
      /^Inst platform .*Debian-Security/m,
    );
  });

  test('a fleet is installed, joined and updated behind HAProxy without a failed request', async () => {
    const run = containers(['rollout', '--debian', '12']);
    const { code } = await run.exited;
    assert.equal(code, 0, run.stdout + run.stderr);
    assert.match(run.stdout, /\d+ requests, 0 failed/);
  });

  test('a machine that lacks a program or a privilege is told which', async () => {
    const bare = containers([], { variables: { PATH: '/nonexistent' } });
    const confined = containers([], {
      executable: 'setpriv',
      prefix: ['--bounding-set=-sys_admin', process.execPath],
    });
    for (const run of [bare, confined]) assert.equal((await run.ended()).code, 2, run.describe());
    assert.match(bare.stderr, /apt-get install systemd-container debootstrap/);
    assert.match(confined.stderr, /require namespaces.*Operation not permitted/);
  });
});
