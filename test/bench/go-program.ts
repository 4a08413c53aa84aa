import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scratchDirectory } from './processes.ts';

/** The folder in which Debian installs the sources of Go packages. */
const goPath = '/usr/share/gocode';

const built = new Map<string, string | undefined>();

/**
 * Builds `NAME.go` once and returns the program. If that fails, prints `whenMissing` and returns
 * undefined.
 */
export function goProgram(name: string, whenMissing: string): string | undefined {
  if (built.has(name)) return built.get(name);
  const source = fileURLToPath(new URL(`${name}.go`, import.meta.url));
  const program = join(scratchDirectory(tmpdir()), basename(name));
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: goPath };
  const { status } = spawnSync('go', ['build', '-o', program, source], { env });
  if (status !== 0) console.error(`bench: ${whenMissing}`);
  built.set(name, status === 0 ? program : undefined);
  return built.get(name);
}
