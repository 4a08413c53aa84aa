/** Hosts that run members from `member init` and `join`. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import type { MemberInfo } from '@lockstep/client';
import { variablesIn } from '../../../cli/src/host-files/env-file.ts';
import { lockstep } from '../../support/command.ts';
import { freePortRun } from '../../support/network/ports.ts';
import { write } from '../../support/processes/installed-package.ts';
import { SetupHost } from './setup-host.ts';

export type Host = SetupHost & { readonly address: string };

export async function newHost(t: TestContext, address?: string): Promise<Host> {
  const own = address ?? `127.0.0.1:${await freePortRun(2)}`;
  return Object.assign(new SetupHost(t, `host-${own.split(':')[1]}`), { address: own });
}

export async function firstHost(t: TestContext): Promise<Host> {
  const host = await newHost(t);
  await host.memberInit(host.address);
  return host;
}

export async function add(first: Host, host: Host): Promise<string> {
  const { invitation } = await first.invite(host.address);
  return String((await host.memberJoin(invitation)).text);
}

/** Runs a command in a shell that has read `admin.env`. */
export async function asRoot({ paths }: Host, ...words: string[]): Promise<string> {
  const env = variablesIn(readFileSync(paths.admin, 'utf8'));
  const { exitCode, stdout, stderr } = await lockstep(words, { env });
  assert.equal(exitCode, 0, `${stdout}${stderr}`);
  return stdout.toString();
}

export async function membersAt(first: Host): Promise<MemberInfo[]> {
  return JSON.parse(await asRoot(first, 'member', 'list', '--output', 'json'));
}

export async function destroy(host: Host): Promise<void> {
  for (const service of host.services.values()) {
    service.kill('SIGKILL');
    await service.ended();
  }
  host.services.clear();
}

export function copySecrets(from: Host, to: Host): void {
  for (const name of ['ca', 'caKey'] as const) cpSync(from.paths[name], to.paths[name]);
  write(to.root, {
    'etc/lockstep/admin.env': readFileSync(from.paths.admin, 'utf8').replaceAll(from.root, to.root),
  });
}
