// Installs the npm tarballs in temporary projects and uses them:
// `node smoke-test-npm.js DIRECTORY`. It needs only Node and npm, so it also runs on macOS and
// Windows without `npm ci`.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Project } from './smoke-test/project.js';
import { steps } from './smoke-test/steps.js';

const [directory] = process.argv.slice(2);
assert.ok(directory, 'usage: node smoke-test-npm.js DIRECTORY');
const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url)));
const bundle = `lockstep-${version}.tgz`;
const libraries = readdirSync(directory).filter(
  (name) => name.endsWith(`-${version}.tgz`) && name !== bundle,
);
assert.ok(libraries.length > 0, `${directory} has no tarballs of version ${version}`);

await smokeTest([bundle], { cli: 'lockstep', client: 'lockstep', locks: 'lockstep' }, steps);
await smokeTest(libraries, {
  cli: '@lockstep/cli',
  client: '@lockstep/client',
  locks: '@lockstep/locks',
});

async function smokeTest(tarballs, packages, furtherSteps = {}) {
  const files = tarballs.map((name) => join(directory, name));
  const project = new Project(files, packages.cli);
  try {
    await project.serve();
    await useMember(project, packages);
    console.log(`passed: ${tarballs.join(', ')}`);
    for (const [name, step] of Object.entries(furtherSteps)) {
      await step(project);
      console.log(`passed: ${name}`);
    }
  } finally {
    await project.remove();
  }
}

async function useMember(project, { client, locks }) {
  const lockstep = (words) => project.shell(`${join('node_modules', '.bin', 'lockstep')} ${words}`);
  assert.equal(lockstep('--version'), version);
  lockstep('put color blue');
  project.write(
    'program.mjs',
    `import { Client } from '${client}';
    import { Mutex } from '${locks}';
    const client = Client.fromEnv();
    await new Mutex(client, 'smoke').run(async () => {
      await client.put('color', 'light-' + (await client.get('color')).value);
    });
    await client.close();`,
  );
  await project.run('program.mjs');
  assert.equal(lockstep('get color --print-value-only'), 'light-blue');
  const page = await fetch(`http://${project.address}/`);
  assert.match(await page.text(), /console\.js/);
}
