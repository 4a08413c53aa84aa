// Writes the client's `#embedded-script` into client/dist.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { scriptModule } from './embedded-script.js';
import { root } from './libraries.js';

await writeFile(join(root, 'client/dist/embedded-script.js'), await scriptModule());
