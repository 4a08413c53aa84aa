import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

test('the start of the command loads neither the client, the server nor the recipes', async () => {
  const { metafile } = await build({
    absWorkingDir: fileURLToPath(new URL('../..', import.meta.url)),
    entryPoints: ['cli/src/main.ts'],
    outdir: 'out',
    bundle: true,
    splitting: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    conditions: ['lockstep-source'],
  });
  const loaded = new Set(['out/main.js']);
  for (const file of loaded) {
    for (const { path, kind } of metafile.outputs[file]?.imports ?? []) {
      if (kind === 'import-statement') loaded.add(path);
    }
  }
  const sources = [...loaded].flatMap((file) =>
    Object.keys(metafile.outputs[file]?.inputs ?? { [file]: {} }),
  );
  assert.ok(sources.includes('cli/src/keys/get.ts'));
  const late =
    /^(client\/(protocol|src\/connection)|server\/src\/(core|member)|recipes\/(locks|election)|recipes\/reboot-coordinator\/src\/(node|store))\/|^node:(crypto|net|child_process)$/;
  assert.deepEqual(
    sources.filter((source) => late.test(source)),
    [],
  );
});
