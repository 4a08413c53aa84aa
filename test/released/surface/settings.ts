import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lockstep } from '../../support/command.ts';
import { allCommands } from './command.ts';
import { publishedPackages } from './packages.ts';

export async function settingFacts(): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-settings-'));
  try {
    const read = await variablesRead(join(folder, 'missing.pem'));
    const named = [await helpPages(), ...unitFiles()].flatMap((text) => text.match(variable) ?? []);
    const keys = fileKeys(join(folder, 'member.yaml'));
    return [
      ...[...read, ...named].map((name) => `variable ${name}`),
      ...keys.map((key) => `config-key ${key}`),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const variable = /\b(?:LOCKSTEP|ETCD|ETCDCTL)_[A-Z0-9_]*[A-Z0-9]\b(?!_)/g;

/** Runs commands that fail before they connect, and returns the variables that they read. */
async function variablesRead(missingFile: string): Promise<ReadonlySet<string>> {
  const read = new Set<string>();
  const env = new Proxy<Record<string, string>>(
    {},
    {
      get(_, name) {
        if (typeof name === 'string') read.add(name);
        return undefined;
      },
    },
  );
  await lockstep(['serve', '--listen', 'no-address'], { env });
  await lockstep(['get', 'key', '--user', 'name', '--cacert', missingFile], { env });
  return read;
}

async function helpPages(): Promise<string> {
  const pages = [(await lockstep(['help', 'environment'])).stdout.toString()];
  const writeOut = (page: string): void => {
    pages.push(page);
  };
  for (const { command } of allCommands()) command.configureOutput({ writeOut }).outputHelp();
  return pages.join('\n');
}

/** systemd unit files use further variables. */
function unitFiles(): string[] {
  return publishedPackages().flatMap(({ folder }) => {
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const units = files.filter((file) => file.endsWith('.service'));
    return units.map((file) => readFileSync(join(fileURLToPath(folder), file), 'utf8'));
  });
}

/** Returns the flags of `serve` that are also keys of its configuration file. */
function fileKeys(file: string): string[] {
  const serve = allCommands().find(({ path }) => path.join() === 'serve');
  const flags = serve?.command.options.flatMap(({ long }) => (long ? [long.slice(2)] : [])) ?? [];
  const unknown = 'no-such-setting';
  writeFileSync(file, [...flags, unknown].map((key) => `${key}: 1\n`).join(''));
  const stderr = errorOfBuilt(['serve', '--config', file]);
  const refused = new Set([...stderr.matchAll(/no setting "([^"]+)"/g)].map(([, key]) => key));
  if (!refused.has(unknown)) throw new Error(`serve does not refuse an unknown key: ${stderr}`);
  return flags.filter((key) => !refused.has(key));
}

function errorOfBuilt(args: readonly string[]): string {
  const files = publishedPackages().flatMap(({ programs }) => programs.get('lockstep') ?? []);
  const command = [...files.map((file) => fileURLToPath(file)), ...args];
  return spawnSync(process.execPath, command, { encoding: 'utf8', timeout: 20_000 }).stderr;
}
