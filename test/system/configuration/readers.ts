/** Readers of files that share no code with Lockstep. */
import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { parse } from 'dotenv';

export interface Reading {
  readonly value?: unknown;
  readonly error?: string;
}

const python = '/usr/bin/python3';

export function hasYamlReaders(): boolean {
  return spawnSync(python, ['-c', 'import yaml, ruamel.yaml']).status === 0;
}

/** PyYAML, which reads YAML 1.1, and ruamel.yaml, which reads 1.2. */
export class YamlReaders {
  readonly #child = spawn(python, [fileURLToPath(new URL('yaml-readers.py', import.meta.url))], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  readonly #lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();

  async read(text: string): Promise<Reading[]> {
    this.#child.stdin.write(`${JSON.stringify(text)}\n`);
    return JSON.parse((await this.#lines.next()).value);
  }

  close(): void {
    this.#child.stdin.end();
  }
}

/** Returns the values of variables for dotenv and for bash, which runs in `cwd`. */
export function readEnv(text: string, names: readonly string[], cwd: string): unknown[] {
  const script = `eval "$0"; printf '%s\\0' ${names.map((name) => `"$${name}"`).join(' ')}`;
  const { stdout } = spawnSync('bash', ['-c', script, text], {
    cwd,
    stdio: ['ignore', 'pipe', 'ignore'],
    timeout: 10_000,
    env: { PATH: process.env.PATH },
    encoding: 'utf8',
  });
  const [library, shell] = [parse(text), stdout.split('\0')];
  return [
    Object.fromEntries(names.map((name) => [name, library[name]])),
    Object.fromEntries(names.map((name, at) => [name, shell[at]])),
  ];
}
