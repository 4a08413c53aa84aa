/**
 * needrestart finds the services that still run a program or a library that an update has replaced.
 */
import type { Need } from '../../agent/host.ts';
import { hasPath, listFolder } from '../../system/host-files.ts';
import { failureOf, isOnPath, runProgram } from '../../system/shell-command.ts';
import type { Source, SourceContext } from './reboot-source.ts';
import { needOfServices, staleServicesSource } from './stale-services.ts';

export const needrestartName = 'needrestart';

/**
 * Returns the command that restarts outdated services, except for `spared` and those that
 * needrestart's configuration excludes, such as D-Bus.
 */
export function restartCommand(spared: readonly string[]): string {
  if (spared.length === 0) return 'needrestart -l -r a';
  // The configuration is Perl. Unit names contain no spaces or parentheses.
  return `cat >"$folder/needrestart.conf" <<'END'
eval do { local (@ARGV, $/) = '/etc/needrestart/needrestart.conf'; <> }; die $@ if $@;
push @{$nrconf{blacklist_rc}}, map { qr(^\\Q$_\\E$) } qw(${spared.join(' ')});
END
needrestart -c "$folder/needrestart.conf" -l -r a`;
}

const outputBytesMax = 1024 * 1024;

export async function hasNeedrestart({
  root,
  env,
}: Pick<SourceContext, 'root' | 'env'>): Promise<boolean> {
  return (await hasPath(root, '/etc/needrestart/needrestart.conf')) && isOnPath('needrestart', env);
}

export function needrestartSource(now?: () => number): Source {
  return staleServicesSource(needrestartName, runNeedrestart, now);
}

async function runNeedrestart(context: SourceContext): Promise<Need> {
  const words = ['needrestart', '-b', '-l', '-r', 'l'];
  const end = await runProgram(words, { ...context, outputBytesMax });
  if (end.code !== 0 || !/^NEEDRESTART-VER:/m.test(end.output))
    return { needed: 'unknown', why: `needrestart: ${failureOf(end)}` };
  const listed = end.output.match(/(?<=^NEEDRESTART-SVC: )\S+/gm) ?? [];
  return needOfServices([...listed, ...(await userServicesIn(end.output, context.root))]);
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
