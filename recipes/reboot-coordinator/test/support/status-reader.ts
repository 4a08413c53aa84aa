import type { Operator } from '@lockstep/reboot-coordinator';
import { hostLines } from '@lockstep/reboot-coordinator/internal/description';
import type { FleetStatus } from '@lockstep/reboot-coordinator/internal/policy';

/** A command that the status names, for example `lockstep reboot resume --group web`. */
const commandPattern =
  /lockstep reboot (groups set|fleet set|\w+)(?: --(group|host|os-version|all))?(?: (\w[\w.-]*))?( --yes)?/g;

export interface Reader {
  /**
   * Whether a host cannot recover on its own, which is the precondition for `release` and
   * `decommission`.
   */
  readonly isLost: (host: string) => boolean;
  /** The commands to run; by default all. */
  readonly verbs?: readonly string[] | undefined;
}

/** Returns the sentences of a status about the fleet, its groups and hosts. */
export function textsOf(status: FleetStatus): readonly string[] {
  return [
    ...status.waitReasons.map(({ message }) => message),
    ...status.groups.flatMap(({ waitReasons }) => waitReasons.map(({ message }) => message)),
    ...status.hosts.flatMap((host) => hostLines(host, status.at)),
  ];
}

/**
 * Runs the commands that the status of a fleet names, like an operator who knows nothing else.
 * Returns the commands.
 */
export async function followStatus(
  operator: Operator,
  status: FleetStatus,
  { isLost, verbs }: Reader,
): Promise<readonly string[]> {
  const commands = new Map(
    textsOf(status)
      .flatMap((text) => [...text.matchAll(commandPattern)])
      .map((match) => [match[0], match]),
  );
  const run: string[] = [];
  for (const [command, [, verb = '', scope = 'host', name = '', yes]] of commands) {
    // This only shortens the delay after a change that lets more hosts go down.
    if (yes !== undefined) continue;
    if (verbs !== undefined && !verbs.includes(verb)) continue;
    const action = actionOf(operator, { verb, scope, name, isLost });
    if (action === undefined) continue;
    run.push(command);
    // An earlier command may have removed the host.
    await action.catch(() => {});
  }
  return run;
}

function actionOf(
  operator: Operator,
  {
    verb,
    scope,
    name,
    isLost,
  }: Record<'verb' | 'scope' | 'name', string> & {
    readonly isLost: (host: string) => boolean;
  },
): Promise<unknown> | undefined {
  const why = 'the status names this command';
  switch (verb) {
    case 'resume':
      if (scope === 'all') return operator.resume('fleet', why);
      if (scope === 'os-version') return operator.resume({ version: name }, why);
      return operator.resume(scope === 'group' ? { group: name } : { host: name }, why);
    case 'groups set':
      return operator.setGroup(name, { limit: { count: 1 } });
    case 'decommission':
      return isLost(name) ? operator.decommission(name, why) : undefined;
    case 'release':
      return isLost(name) ? operator.release(name, why) : undefined;
    case 'confirm': // Needs to know which machine asks.
    case 'now': // Only shortens the wait.
    case 'pause': // Needs to know that the update is at fault.
    case 'status':
    case 'history':
      return undefined;
    default:
      throw new Error(`the status names an unknown command: ${verb}`);
  }
}
