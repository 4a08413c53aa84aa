import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Auth, Client } from '@lockstep/client';
import { schemaKeyStart } from '@lockstep/client/internal/protocol';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import type { Command, CommanderError } from 'commander';
import { holding, writeHost } from '../../recipes/reboot-coordinator/test/support/written-fleet.ts';
import { files, read, shippedSources } from '../../test/lint/sources.ts';
import {
  argumentsOf,
  commandsInPage,
  commandsInSource,
  filledIn,
  type Suggestion,
} from '../../test/lint/suggested-commands.ts';
import { type CommandOptions, lockstep } from '../../test/support/command.ts';
import { openApis } from '../../test/support/members/apis.ts';
import { hazardIn } from '../../test/support/processes/machine-guard.ts';
import { processIo } from '../src/framework/io.ts';
import { buildProgram } from '../src/program.ts';

const pages = files.filter((file) => file.endsWith('.md') && file !== 'docs/reference/commands.md');
/** Strings that only begin like a command, or whose subcommand the program fills in. */
const noCommand = new RegExp(
  `^lockstep (has not been built|requires Node|member, gateway|log$|member$|(reboot )?${filledIn})`,
);
/** Programs import the sentences of this file, so they stay as they were released. */
const exportedSentences = 'server/src/config/etcd-flags.ts';
const suggestions = [
  ...pages.flatMap((file) => commandsInPage(file, read(file))),
  ...[...shippedSources()].flatMap(([file, source]) => commandsInSource(file, source)),
].filter(({ file, line }) => !noCommand.test(line) && file !== exportedSentences);

/** Returns the error of the parser for a command line, without running the command. */
async function parserError(line: string): Promise<CommanderError | undefined> {
  const { command } = buildProgram(processIo);
  const disarm = (one: Command): void => {
    one.exitOverride().configureOutput({ writeOut() {}, writeErr() {} });
    if (one.commands.length === 0) one.action(() => {});
    one.commands.forEach(disarm);
  };
  disarm(command);
  return command.parseAsync(argumentsOf(line), { from: 'user' }).then(
    () => undefined,
    (error: CommanderError) => (error.exitCode === 0 ? undefined : error),
  );
}

async function faultsOf(all: readonly Suggestion[]): Promise<string[]> {
  const faults: string[] = [];
  for (const { file, line, kind } of all) {
    const error = await parserError(line);
    if (error === undefined || (kind === 'mention' && /missing|help/i.test(error.code))) continue;
    faults.push(`${file}: ${line}: ${error.message}`);
  }
  return faults;
}

test('the parser accepts every command that a page or a message suggests', async () => {
  assert.ok(suggestions.length > 300, `${suggestions.length} commands`);
  assert.deepEqual(await faultsOf(suggestions), []);
});

test('wrong commands in pages and messages are found', async () => {
  const page =
    'Run `lockstep lock --tri`, or `lockstep lock`.\n\n```console\n$ lockstep get\n```\n';
  const source = `warn('run "lockstep role get"');\nwarn('next: lockstep member lisst');`;
  const faults = await faultsOf([
    ...commandsInPage('a.md', page),
    ...commandsInSource('a.ts', source),
  ]);
  assert.deepEqual(
    faults.map((fault) => fault.split(': ')[1]),
    ['lockstep lock --tri', 'lockstep get', 'lockstep role get', 'lockstep member lisst'],
  );
});

test('help text may omit arguments, but messages may not', async () => {
  const source = `defineCommand({\n  description: 'See "lockstep get".',\n  run: () => warn('run "lockstep del"'),\n});`;
  const faults = await faultsOf(commandsInSource('a.ts', source));
  assert.deepEqual(
    faults.map((fault) => fault.split(': ')[1]),
    ['lockstep del'],
  );
});

/**
 * These run until they are stopped, or need files, other members, agents or a webhook. They have
 * tests of their own.
 */
const needsMore =
  /^lockstep (serve|dev|watch|files|import|export|completion|get .*--watch|member (writes|recover|add|update|promote|replace|remove)|snapshot|reboot (serve|agent |confirm|init))|--cacert|--notify/;

/** Every name in a command is `x`: a key, a user, a role, a group and a host of the store. */
async function startStore(t: TestContext, line: string): Promise<CommandOptions> {
  const { apis } = await openApis(t);
  const client = new Client({ endpoints: apis.address });
  t.after(() => client.close({ drainMs: 0 }));
  const auth = new Auth(client);
  await client.put('x', '1');
  await client.put(`${schemaKeyStart}x/`, '{}');
  await auth.addUser('x');
  if (line.includes('auth enable')) await auth.addUser('root');
  if (!line.includes('role add')) await auth.addRole('x');
  await client.put(new FleetKeys().group('x'), '{"limit":{"count":1}}');
  if (line.includes('--os-version'))
    await client.put(new FleetKeys().versionPause('x'), '{"by":"x","reason":"","at":0}');
  const slot = line.includes('reboot release') ? holding('x', 'rebooting') : {};
  await writeHost(client, { id: 'x', group: 'x', ...slot }, { isAlive: false });
  await client.close();
  return { env: { LOCKSTEP_ENDPOINTS: apis.address }, input: 'y\n' };
}

const placeholders = new RegExp(`(${filledIn})+|\\b[A-Z]{3,}\\b`, 'g');

test('every command that a message suggests runs', async (t) => {
  const messages = suggestions.filter(
    ({ kind, line }) => kind === 'message' && !needsMore.test(line),
  );
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-token-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const tokenFile = join(directory, 'token');
  writeFileSync(tokenFile, 'secret');
  const lines = new Set(
    messages
      .map(({ line }) =>
        line
          .replace(/(?<= -- ).*/, 'true')
          .replace(/(?<=--change )\S+/, '2')
          .replace(/(?<=--rev )\S+|REVISION|LIMIT|SECONDS/g, '1')
          .replace('DURATION', '5m')
          .replace(placeholders, 'x')
          .replace(/(?<=--token-file )\S+/, tokenFile),
      )
      .filter((line) => hazardIn(line) === undefined),
  );
  assert.ok(lines.size > 30, `${lines.size} commands`);
  const failed: Record<string, string> = {};
  for (const line of lines) {
    const options = await startStore(t, line);
    // On a terminal, revert asks before it writes.
    const inputIsTerminal = line.startsWith('lockstep revert');
    const { exitCode, stderr } = await lockstep(argumentsOf(line), {
      ...options,
      inputIsTerminal,
      errorIsTerminal: true,
    });
    if (exitCode !== 0) failed[line] = stderr.split('\n')[0] ?? '';
  }
  assert.deepEqual(failed, {});
});
