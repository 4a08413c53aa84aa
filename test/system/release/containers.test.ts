/**
 * The Dockerfile and compose.yaml in Podman, built from a fresh copy of the sources. The tests
 * share one cluster.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { canBuildExecutable } from '../../runner/executable.ts';
import { builtCommand } from '../../support/processes/built-command.ts';
import { npm, run, write } from '../../support/processes/installed-package.ts';
import { diskDirectory, type Program, until } from '../../support/processes/processes.ts';
import { codeOf } from '../manual/blocks.ts';
import { hasMicromamba } from '../support/conda-forge.ts';
import { importBaseImages, nodeImage } from './containers/base-images.ts';
import { composeShell, installCompose, services } from './containers/compose.ts';
import { noPodman, Podman } from './containers/podman.ts';

const root = join(import.meta.dirname, '../../..');
const writer = join(import.meta.dirname, 'containers/writer.js');
const members = services.map((service) => `lockstep-${service}-1`);
const page = 'docs/operate/containers.md';
const clone = join(diskDirectory(), 'lockstep');
/** Excludes the warnings that only depend on how quickly the engine starts the other members. */
const warning = /"level":"(warn|error)".*"event":"(?!no_leader|peer_unreachable)/;
const noCompose = !hasMicromamba && 'needs micromamba';

let podman: Podman;
let shell: (script: string) => Promise<string>;
const cli = (words: string): Promise<string> => shell(`node '${builtCommand}' ${words}`);

async function untilHealthy(...containers: readonly string[]): Promise<void> {
  for (const name of containers) {
    await until(`${name} is healthy`, () => shell(`podman healthcheck run ${name}`));
  }
}

function untilAllVote(): Promise<unknown> {
  return until(
    'all members vote',
    async () => (await cli('member list')).match(/voter/g)?.length === 3,
  );
}

async function untilWriting(program: Program): Promise<void> {
  const wanted = program.stdout.length + 50;
  await until('writes succeed', () => program.stdout.length >= wanted, {
    describe: () => program.describe(),
  });
}

async function assertNothingLost(t: TestContext, name: string, program: Program): Promise<void> {
  await cli(`put stop/${name} now`);
  assert.equal((await program.ended()).code, 0, program.describe());
  const { acknowledged, failed, ...result } = JSON.parse(program.stdout.replace(/^\.+/, ''));
  t.diagnostic(`${name}: ${acknowledged} writes acknowledged, ${failed} calls failed`);
  assert.deepEqual(result, { lost: [], isHeld: true });
}

async function memberAddresses(): Promise<string[]> {
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  return (await shell(`podman inspect --format '${format}' ${members.join(' ')}`)).split('\n');
}

async function buildAndStart(): Promise<void> {
  const setting = async (name: string) => (await npm(['config', 'get', name], root)).stdout.trim();
  podman = await Podman.start(await setting('cache'));
  await podman.shell(
    `mkdir ${clone}; git ls-files -z --cached --others --exclude-standard |
      tar -c --null --ignore-failed-read -T - | tar -x -C ${clone}`,
    root,
  );
  await Promise.all([
    // Fills the cache for the offline build.
    npm(['ci', '--ignore-scripts', '--prefer-offline'], clone),
    importBaseImages(podman, await setting('registry')),
  ]);
  // Compose builds with BuildKit, which Podman lacks, so it gets the image under the names that it
  // expects.
  const names = services.map((service) => `docker.io/library/lockstep-${service}`).join(' ');
  await podman.shell(`podman build --tag lockstep . >&2; podman tag lockstep ${names}`, clone);
  shell = await composeShell(podman, clone);
  await shell('docker compose up --wait');
}

test("Docker's Compose accepts the file, whose members advertise the loopback ports that they publish", {
  skip: noCompose,
}, async () => {
  const compose = await installCompose();
  const { stdout, stderr } = await run(compose, ['config', '--format', 'json'], { cwd: root });
  assert.equal(stderr, '');
  for (const name of services) {
    const {
      ports: [port, ...others],
      environment,
    } = JSON.parse(stdout).services[name];
    assert.deepEqual([port.host_ip, others], ['127.0.0.1', []]);
    assert.equal(environment.LOCKSTEP_ADVERTISE, `127.0.0.1:${port.published}`);
  }
});

describe('in Podman', {
  skip: noPodman || noCompose || (!canBuildExecutable() && 'needs an official Node build'),
}, () => {
  before(buildAndStart);
  after(() => podman.stop());

  test('the cluster starts without warnings, and the host reaches every member', async () => {
    for (const name of members)
      assert.doesNotMatch(await shell(`podman logs ${name} 2>&1`), warning);
    assert.equal((await cli('health --cluster')).match(/is healthy/g)?.length, 3);
    assert.equal(
      (await shell('docker compose exec lockstep-1 lockstep status')).match(/leader|follower/g)
        ?.length,
      3,
    );
  });

  test('writes and locks survive a killed member, and a restart with new addresses', async (t) => {
    // Knows only the default endpoint, which belongs to the member that gets killed.
    const host = podman.background(`node '${writer}' host`);
    const endpoints = services.map((name) => `${name}:2379`).join();
    const app = podman.background(
      `podman run --name app --network lockstep_default --volume '${root}:${root}:ro' \
        --env LOCKSTEP_ENDPOINTS=${endpoints} ${nodeImage} node '${writer}' app`,
    );
    const untilBothWrite = () => Promise.all([host, app].map(untilWriting));
    await untilBothWrite();
    assert.match(await shell('podman top app pid'), /^PID\s+1$/, 'PID 1 starts no guardian');

    await cli('move-leader lockstep-1');
    await shell(`podman kill ${members[0]}`);
    await untilBothWrite();
    assert.equal(
      await shell(`podman inspect --format '{{.State.Running}}' ${members[0]}`),
      'false',
    );

    const previous = await memberAddresses();
    await shell('docker compose down; docker compose up --wait');
    assert.deepEqual(
      (await memberAddresses()).filter((address) => previous.includes(address)),
      [],
    );
    await untilBothWrite();
    await assertNothingLost(t, 'host', host);
    await assertNothingLost(t, 'app', app);
  });

  test("the manual's commands replace one or two lost volumes, and restore a backup", async () => {
    await cli('put color blue');
    await shell('docker compose down --volumes lockstep-3; docker compose up --detach');
    await until('the member asks to be replaced', () =>
      shell('docker compose logs lockstep-3 2>&1 | grep "member replace lockstep-3"'),
    );
    await shell(codeOf(`${page}: Replace a lost volume`)[0]);
    const read = () => cli('get color --print-value-only --endpoints 127.0.0.1:32379');
    await untilHealthy(...members);
    assert.equal(await read(), 'blue');

    await shell('docker compose down --volumes lockstep-2 lockstep-3');
    await shell(codeOf(`${page}: Replace a lost volume`)[1]);
    await untilAllVote();
    assert.equal(await read(), 'blue');

    const [backUp, restore = ''] = codeOf(`${page}: Back up and restore`);
    await shell(backUp);
    await cli('put color red');
    await shell(restore);
    assert.equal(await read(), 'blue');
    await untilAllVote();
  });

  test("Compose's health check needs a quorum, but no password", async () => {
    await cli('user add root <<<secret');
    await cli('auth enable');
    await assert.rejects(cli('get host/0'));
    await untilHealthy(...members);
    await shell('docker compose kill lockstep-2 lockstep-3');
    await until('the last member is unhealthy', () =>
      shell(`! podman healthcheck run ${members[0]}`),
    );
  });

  test("the image passes the workflows' smoke test", async () => {
    const output = await shell('DOCKER=podman .github/scripts/smoke-test-image.sh lockstep');
    assert.match(output, /passed: container image$/);
  });

  test('the image archive builds with its prebuilt executable', async () => {
    // A script, because compressing the real executable is slow.
    write(clone, { prebuilt: '#!/bin/sh\necho "prebuilt $1"', 'prebuilt.licenses': '' });
    await shell(`chmod +x prebuilt
      archive=$(node '${root}/packaging/image.js' --executable prebuilt --output .)
      podman build --tag prebuilt - <"$archive"`);
    assert.equal(await shell('podman run --rm prebuilt'), 'prebuilt serve');
  });

  test("the image's health check needs no certificate or user, and fails for a frozen member", async () => {
    await shell(`podman run --detach --name secure --workdir /tmp --env ETCD_ROOT_PASSWORD=secret \
      --entrypoint sh lockstep -c 'lockstep certs dev && exec lockstep serve --listen 127.0.0.1:4000 \
      --cert-file certs/server.pem --key-file certs/server-key.pem --trusted-ca-file certs/ca.pem'`);
    await untilHealthy('secure');
    await shell(`kill -STOP "$(podman inspect --format '{{.State.Pid}}' secure)"`);
    await assert.rejects(shell('podman exec secure lockstep health --alive --timeout 500ms'), {
      code: 1,
    });
    await assert.rejects(shell(`podman run --rm lockstep health --alive`), { code: 1 });
  });

  test('the error for a bind mount that belongs to root names the UID', async () => {
    const script = `mkdir ../data; podman run --rm --volume "$PWD/../data:/var/lib/lockstep" lockstep >&2`;
    await assert.rejects(shell(script), { stderr: /chown -R 10001:10001/ });
  });
});
