import { builtCommand } from '../support/processes/built-command.ts';
import { serveArguments } from '../support/processes/real-cluster.ts';
import { advertisedPeer, at, post, type System } from './clusters.ts';

/** Returns the start of a command line that runs `lockstep`. */
export function lockstepProgram(
  nodeArguments: readonly string[],
  program = builtCommand,
): [string, ...string[]] {
  return [process.execPath, ...nodeArguments, program];
}

/**
 * Returns Lockstep with its default settings.
 * @param nodeArguments for the Node processes of the members, for example `--cpu-prof`.
 * @param program the `lockstep` command; by default the built one of this checkout.
 */
export function lockstep(nodeArguments: readonly string[], program?: string): System {
  return {
    name: 'lockstep',
    command(plan) {
      const peer = advertisedPeer(plan);
      const advertise = peer === plan.peerAddress ? [] : ['--peer-advertise', peer];
      return [...lockstepProgram(nodeArguments, program), ...serveArguments(plan), ...advertise];
    },
    async status(endpoint) {
      const answer = await post(endpoint, '/v1/maintenance.status', {});
      // The HTTP API may return the result alone or in a JSON-RPC envelope.
      const status = at(answer, 'result') ?? answer;
      return {
        isLeader: at(status, 'isLeader') === true,
        hasLeader: typeof at(status, 'leaderId') === 'string',
        revision: Number(at(status, 'header', 'revision') ?? 0),
      };
    },
    async put(endpoint, keys, value) {
      await post(endpoint, '/v1/kv.txn', { success: keys.map((key) => ({ put: { key, value } })) });
    },
  };
}
