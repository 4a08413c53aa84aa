import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

const root = new URL('../../', import.meta.url);
const destructive =
  /\brm -r|\b(delete|remove|empty|wipe) (\$\{(await )?(paths\.(settings|admin|caKey|data)|dataDir)|(the|both|its|their) (data )?director)/i;

test('no message advises deleting a data directory or the secrets', () => {
  const sources = ['cli/src', 'server/src'].flatMap((directory) =>
    readdirSync(new URL(directory, root), { recursive: true })
      .filter((name) => /(?<!\.test)\.ts$/.test(name))
      .map((name) => `${directory}/${name}`),
  );
  const found = [...sources, 'packaging/deb/postrm', 'packaging/lockstep.spec'].flatMap((path) =>
    readFileSync(new URL(path, root), 'utf8')
      .split('\n')
      .filter((line) => /^\s*[^\s*/#]/.test(line) && destructive.test(line))
      .map((line) => `${path}: ${line.trim()}`),
  );
  assert.deepEqual(found, []);
});
