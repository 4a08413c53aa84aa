/** needrestart finds the services that still run a program or a library that an update has replaced. */
import type { Need } from '../../agent/host.ts';
import { namesText } from './format-text.ts';
import { hasPath, listFolder } from './host-files.ts';
import { isSinceBoot, packageObstacle, packagesChangedAt } from './package-state.ts';
import type { Source, SourceContext } from './reboot-source.ts';
import { failureOf, isOnPath, runProgram } from './shell-command.ts';

export const needrestartName = 'needrestart';

/**
 * The command that restarts outdated services, except those that needrestart's configuration
 * excludes, such as D-Bus.
 */
export const restartServices = 'needrestart -l -r a';

/** Upgrading Lockstep has its own restart sequence, and must not reboot the fleet. */
const ownUnits = ['lockstep.service', 'lockstep-reboot-agent.service', 'lockstep-nginx.service'];
/**
 * How long a result other than `no` is cached. An operator may restart the services manually, and
 * errors may be transient.
 */
const cacheMs = 10 * 60_000;
const outputBytesMax = 1024 * 1024;

export async function hasNeedrestart({
  root,
  env,
}: Pick<SourceContext, 'root' | 'env'>): Promise<boolean> {
  return (await hasPath(root, '/etc/needrestart/needrestart.conf')) && isOnPath('needrestart', env);
}

/**
 * Returns a source that requests a reboot while services are running outdated code. needrestart
 * scans every process, so the result is cached until packages change.
 */
export function needrestartSource(now: () => number = () => performance.now()): Source {
  let last: { readonly changedAt: number; readonly until: number; readonly need: Need } | undefined;
  return {
    name: needrestartName,
    async ask(context) {
      const changedAt = await packagesChangedAt(context.root);
      // Skip needrestart unless packages have changed in this boot. Anything that it reports
      // without an update would reappear after every reboot.
      if (!(await isSinceBoot(context.root, changedAt))) return { needed: 'no' };
      if (last?.changedAt === changedAt && now() < last.until) return last.need;
      const obstacle = await packageObstacle(context.root);
      if (obstacle !== undefined) return { needed: 'unknown', why: obstacle.why };
      const need = await runNeedrestart(context);
      const until = need.needed === 'no' ? Number.POSITIVE_INFINITY : now() + cacheMs;
      if (!context.signal.aborted) last = { changedAt, until, need };
      return need;
    },
  };
}

async function runNeedrestart(context: SourceContext): Promise<Need> {
  const words = ['needrestart', '-b', '-l', '-r', 'l'];
  const end = await runProgram(words, { ...context, outputBytesMax });
  if (end.code !== 0 || !/^NEEDRESTART-VER:/m.test(end.output))
    return { needed: 'unknown', why: `needrestart: ${failureOf(end)}` };
  const listed = end.output.match(/(?<=^NEEDRESTART-SVC: )\S+/gm) ?? [];
  const names = [
    ...listed.filter((name) => !ownUnits.includes(name)),
    ...(await userServicesIn(end.output, context.root)),
  ];
  if (names.length === 0) return { needed: 'no' };
  return { needed: 'yes', reason: `services run replaced code: ${namesText(names)}` };
}

/**
 * Lists the users whose `systemd --user` services need a restart. needrestart shows them as
 * sessions: "user manager service" in 3.6, and "user service" or "user manager" in 3.11. Only
 * lingering users count, because other users' services end at logout.
 */
async function userServicesIn(output: string, root: string): Promise<string[]> {
  const users: readonly string[] =
    output.match(/(?<=^NEEDRESTART-SESS: ).+(?= @ user (?:manager|service))/gm) ?? [];
  const lingering = await listFolder(root, '/var/lib/systemd/linger');
  return lingering.filter((user) => users.includes(user)).map((user) => `${user}'s user services`);
}
