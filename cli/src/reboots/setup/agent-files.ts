/** The settings of the agent's service, as `join` writes them. */
import { resolve } from 'node:path';
import { Command, CommanderError } from 'commander';
import { addOptions, type Context, UsageError } from '../../framework/index.ts';
import {
  activeLines,
  assignment,
  hasSetupMarker,
  joinWords,
  markerOf,
  splitWords,
  variablesIn,
} from '../../host-files/env-file.ts';
import type { Paths } from '../../host-files/paths.ts';
import { type PlannedFile, publicMode, readIfAny, secretMode } from '../../setup/host-changes.ts';
import { type AgentOptions, agentOptions } from '../agent/agent-options.ts';
import type { Token } from './join-token.ts';

export interface AgentFiles {
  readonly files: readonly PlannedFile[];
  readonly options: AgentOptions;
  /** The options from an earlier `join`, if they differ from the new ones. */
  readonly replaced: string | undefined;
}

/**
 * The environment variables to copy into the agent's settings, so that it reaches the store and the
 * webhooks as `join` does.
 */
const inheritedNames = /^(LOCKSTEP_(CERT|KEY)|(HTTPS?|NO)_PROXY|(https?|no)_proxy)$/;

/**
 * Returns the files that `join` will write, without writing them. Keeps environment variables that
 * were added by hand.
 * @throws Error if the host has settings that `join` didn't write.
 */
export async function planAgentFiles(
  { childEnv }: Context,
  paths: Paths,
  { token, words: given }: { readonly token: Token; readonly words: readonly string[] },
): Promise<AgentFiles> {
  const was = await earlierVariables(paths);
  const earlier = was.LOCKSTEP_REBOOT_OPTIONS;
  const words = given.length === 0 && earlier !== undefined ? splitWords(earlier) : given;
  if (words.some((word) => /\p{C}/u.test(word)))
    throw new UsageError(
      'an option contains a line break or control character; use a script instead',
    );
  const hasGroup = words.some((word) => /^--group(=|$)/.test(word));
  const all = [
    ...(hasGroup ? [] : ['--group', token.group]),
    ...(words.some((word) => /^--(no|allow)-store-commands$/.test(word))
      ? []
      : ['--no-store-commands']),
    ...words,
  ];
  const line = joinWords(all);
  const ofShell = Object.entries(childEnv())
    .filter(([name, value]) => inheritedNames.test(name) && value)
    .map(([name, value = '']) => [name, name.startsWith('LOCKSTEP_') ? resolve(value) : value]);
  const variables: Record<string, string | undefined> = {
    ...was,
    LOCKSTEP_ENDPOINTS: token.endpoints.join(','),
    LOCKSTEP_CACERT: token.ca && paths.agentCa,
    LOCKSTEP_USER: token.login && `${token.login.name}:${token.login.password}`,
    LOCKSTEP_REBOOT_OPTIONS: line,
    ...Object.fromEntries(ofShell),
  };
  const lines = Object.entries(variables).flatMap(([name, value]) =>
    value === undefined ? [] : [assignment(name, value)],
  );
  const files = [
    ...(token.ca ? [{ path: paths.agentCa, text: token.ca, mode: publicMode }] : []),
    {
      path: paths.agent,
      text: [markerOf('reboot join'), ...lines, ''].join('\n'),
      mode: secretMode,
    },
  ];
  return {
    files,
    options: parseAgentOptions(all, paths),
    replaced: earlier === line ? undefined : earlier,
  };
}

async function earlierVariables(paths: Paths): Promise<Record<string, string>> {
  const text = await readIfAny(paths.agent);
  if (activeLines(text).length === 0) return {};
  if (!hasSetupMarker(text)) {
    throw new Error(
      `${paths.agent} contains settings that were not written by join, so nothing was changed; to replace them, move that file aside`,
    );
  }
  return variablesIn(text);
}

/** Parses the options as the agent's service will. @throws UsageError */
function parseAgentOptions(words: readonly string[], { agentState }: Paths): AgentOptions {
  const command = addOptions(new Command('agent'), agentOptions)
    .helpOption(false)
    .exitOverride()
    .configureOutput({ outputError: () => {} });
  try {
    command.parse(['--state-dir', agentState, ...words], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    // Don't echo extra arguments, which may be the rest of a token that was split by a line break.
    const isExcess = error.code === 'commander.excessArguments';
    const why = isExcess ? 'unexpected argument' : error.message.replace(/^error: /, '');
    throw new UsageError(`invalid agent options: ${why}`);
  }
  const options = command.opts<AgentOptions>();
  if (options.dryRun)
    throw new UsageError(
      '--dry-run is not allowed here because the service would never reboot its host',
    );
  return options;
}
