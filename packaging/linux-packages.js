// Builds the Debian package, the RPM and the archive from one executable: `npm run build:packages`.
import { parseArgs } from 'node:util';
import { buildExecutable, exitOnError, requireTool, runScript, tools } from './build-package.js';
import { nodeOption } from './contained-node.js';
import { patchelf } from './libatomic.js';

await exitOnError(() => {
  const { values } = parseArgs({ options: { node: nodeOption } });
  for (const tool of [...Object.values(tools), patchelf]) requireTool(...tool);
  const executable = buildExecutable(values.node);
  for (const kind of ['deb', 'rpm', 'archive']) {
    process.stdout.write(runScript(`build:${kind}`, '--executable', executable));
  }
});
