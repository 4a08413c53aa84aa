/** The scripts of the release workflow that need no packages. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { run, write } from '../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../support/processes/processes.ts';
import { withLinuxPrograms, withPrograms } from '../../support/processes/programs.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

function script(name: string, ...words: readonly string[]): Promise<unknown> {
  return run(join(root, '.github/scripts', name), words);
}

async function releaseFor(arch: string, sbom = '{}'): Promise<string> {
  const cwd = temporaryDirectory();
  write(cwd, { [`${arch}.deb`]: arch, 'a.tgz': arch, 'a.cdx.json': sbom });
  write(cwd, { SHA256SUMS: (await run('sha256sum', readdirSync(cwd), { cwd })).stdout });
  return cwd;
}

async function merge(...directories: readonly string[]): Promise<string> {
  const output = join(temporaryDirectory(), 'release');
  await script('merge-releases.sh', output, ...directories);
  return output;
}

test('a release tag must match the package version', withPrograms('bash'), async () => {
  await script('check-tag.sh', `v${version}`);
  for (const tag of [version, `v${version}-rc.1`, 'v0.0.1']) {
    await assert.rejects(script('check-tag.sh', tag), {
      code: 1,
      stderr: `The tag is ${tag}, but package.json requires v${version}. Update the version, or tag another commit.\n`,
    });
  }
});

test(
  'a merged release has the packages of both architectures, and a checksum for each file',
  withLinuxPrograms('bash', 'sha256sum'),
  async () => {
    const cwd = await merge(await releaseFor('x64'), await releaseFor('arm64'));
    const { stdout } = await run('sha256sum', ['--check', 'SHA256SUMS'], { cwd });
    assert.equal(stdout, 'a.cdx.json: OK\na.tgz: OK\narm64.deb: OK\nx64.deb: OK\n');
    assert.equal(readFileSync(join(cwd, 'a.tgz'), 'utf8'), 'x64');
  },
);

test(
  'a merge rejects a damaged file, and builds with different dependencies',
  withLinuxPrograms('bash', 'sha256sum'),
  async () => {
    const [x64, damaged] = [await releaseFor('x64'), await releaseFor('arm64')];
    write(damaged, { 'arm64.deb': '' });
    await assert.rejects(merge(x64, damaged), { stdout: 'arm64.deb: FAILED\n' });
    await assert.rejects(merge(x64, await releaseFor('arm64', '{"node": 2}')), {
      stderr: /have different SBOMs/,
    });
  },
);

test('the release and the Dockerfile bundle the same major version of Node, which CI tests', () => {
  const read = (file: string) => readFileSync(join(root, file), 'utf8');
  const major = Number(/^FROM node:(\d+)-/m.exec(read('Dockerfile'))?.[1]);
  assert.deepEqual(read('.github/workflows/release.yml').match(/node-version: .*/g), [
    `node-version: ${major}`,
  ]);
  const { node } = parse(read('.github/workflows/ci.yml')).jobs.test.strategy.matrix;
  assert.ok(node.includes(major), `CI tests only Node ${node}`);
});
