/** What `reboot init` and `reboot join` write, for simulated fleets. */
import { fileURLToPath } from 'node:url';
import { pathsBelow } from '../../cli/src/host-files/paths.ts';
import { type AgentSettings, agentSettings } from '../../cli/src/reboots/agent/agent-settings.ts';
import { planAgentFiles } from '../../cli/src/reboots/setup/agent-files.ts';

export { initialPolicy } from '../../cli/src/reboots/setup/initial-policy.ts';

/** Returns the settings of an agent that has joined with these options. Writes no file. */
export async function joinedSettings(group: string, words: string[]): Promise<AgentSettings> {
  const paths = pathsBelow(fileURLToPath(new URL('no-such-folder', import.meta.url)));
  const token = { endpoints: [], group };
  const { options } = await planAgentFiles({ childEnv: () => ({}) }, paths, { token, words });
  return agentSettings(options);
}
