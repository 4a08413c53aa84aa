// Bundles the command into cli/dist/command. Each verb has a file of its own, which other verbs do not load.
import { join } from 'node:path';
import { writeBundle } from './bundle.js';
import { root } from './libraries.js';

await writeBundle({
  outdir: join(root, 'cli/dist/command'),
  entryPoints: { main: join(root, 'cli/src/main.ts') },
  // The server is a bundle already. The client and the recipes are not: as modules, they would make each start of the
  // command about 60 % more expensive.
  external: ['@lockstep/server', 'yaml'],
  // Bundled CommonJS packages load Node's modules with `require`.
  banner: {
    js: "import { createRequire as requireFrom } from 'node:module';\nconst require = requireFrom(import.meta.url);",
  },
});
