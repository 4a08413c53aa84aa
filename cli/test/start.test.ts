import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { commandNameIn } from '../src/root-command.ts';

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
  // It always loads node:child_process, which no declaration can change.
  external: ['commander'],
});

/**
 * Returns the sources and Node modules that are loaded with the CLI's entry point and a file of
 * declarations.
 */
function loadedWith(declarations: string): string[] {
  const entries = ['cli/src/main.ts', declarations];
  const loaded = new Set(
    Object.entries(metafile.outputs).flatMap(([file, { entryPoint = '' }]) =>
      entries.includes(entryPoint) ? [file] : [],
    ),
  );
  for (const file of loaded) {
    for (const { path, kind } of metafile.outputs[file]?.imports ?? []) {
      if (kind === 'import-statement') loaded.add(path);
    }
  }
  return [...loaded].flatMap((file) =>
    Object.keys(metafile.outputs[file]?.inputs ?? { [file]: {} }),
  );
}

test('declaring all commands loads neither the client, the server nor the recipes', () => {
  const sources = loadedWith('cli/src/program.ts');
  assert.ok(sources.includes('cli/src/keys/get.ts'));
  const late =
    /^(client\/(protocol|src\/(connection|core|errors|options|platform|runtime|tracing|transport))|server\/src\/(core|member)|recipes\/(config\/src|locks|election)|recipes\/reboot-coordinator\/src\/(node|store))\/|^node:(crypto|net|child_process)$/;
  assert.deepEqual(
    sources.filter((source) => late.test(source)),
    [],
  );
});

test('get and lock load no declarations of other command groups', () => {
  for (const declarations of ['cli/src/keys/key-commands.ts', 'cli/src/locks/lock-commands.ts']) {
    const sources = loadedWith(declarations);
    assert.ok(sources.includes(declarations));
    const others =
      /^(cli\/src\/(reboots|cluster|serve\/serve|configuration)|recipes(?!\/config\/editing))\b/;
    assert.deepEqual(
      sources.filter((source) => others.test(source)),
      [],
    );
  }
});

test('the command name is found after global options, and never in their values', () => {
  for (const [line, name] of [
    ['get x', 'get'],
    ['--endpoints a:1 -w json put x', 'put'],
    ['--token=a=b lock x', 'lock'],
    ['--user get reboot status', 'reboot'],
    ['--help get', '--help'],
    ['help get', 'help'],
    ['--endpoints get', undefined],
  ] as const) {
    assert.equal(commandNameIn(line.split(' ')), name, line);
  }
});
