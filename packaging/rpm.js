// Builds the RPM from the single executable: `npm run build:rpm`.
import { copyFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { buildPackage, runTool, tools } from './build-package.js';
import { root } from './libraries.js';
import { writeTree } from './linux-files.js';

await buildPackage(buildRpm, { tool: tools.rpm });

async function buildRpm(folder, options) {
  const { executable, output, repository, version, description, license } = options;
  const tree = join(folder, 'tree');
  await writeTree(tree, executable, repository);
  const values = {
    _topdir: folder,
    _rpmdir: join(folder, 'rpm'),
    _rpmfilename: '%{NAME}-%{VERSION}-%{RELEASE}.%{ARCH}.rpm',
    tree,
    project_version: version.replace('-', '~'),
    project_description: description,
    project_license: license,
  };
  if (repository !== undefined) values.project_url = repository;
  const definitions = Object.entries(values).flatMap(([name, value]) => [
    '--define',
    `${name} ${value}`,
  ]);
  const spec = join(root, 'packaging/lockstep.spec');
  runTool('rpmbuild', ['-bb', '--quiet', ...definitions, spec]);
  const [name] = await readdir(join(folder, 'rpm'));
  await copyFile(join(folder, 'rpm', name), join(output, name));
  return join(output, name);
}
