/** Finds the security updates that apt knows of, whether or not anything is set to install them. */
import type { Need } from '../../agent/host.ts';
import { listFolder } from '../../system/host-files.ts';
import { failureOf, runProgram } from '../../system/shell-command.ts';
import type { QueryResult } from '../../system/systemd.ts';
import { changedAt } from '../packages/installer-files.ts';
import { packageObstacle } from '../packages/package-state.ts';
import { listBytesMax } from '../packages/package-system.ts';
import type { Source, SourceContext } from './reboot-source.ts';

const pinFolder = '/etc/apt/preferences.d';
const inputs = [
  '/var/lib/dpkg/status',
  '/var/lib/apt/lists',
  '/etc/apt',
  '/etc/apt/preferences',
  pinFolder,
];
/** Without its caches, apt writes nothing. */
const readOnly = ['-o', 'Dir::Cache::pkgcache=', '-o', 'Dir::Cache::srcpkgcache='];
/** Overrides the host's settings that would change the output, or forbid ignoring holds. */
const defaults = ['APT::Get::Assume-Yes=false', 'APT::Get::Show-Versions=false', 'quiet=0'];
/** A simulation takes no lock. */
const simulation = [
  'apt-get',
  '-s',
  '--ignore-hold',
  ...defaults.flatMap((one) => ['-o', one]),
  'dist-upgrade',
];

/** Matches a package's versions from apt's candidate down to the installed one. Others are pinned. */
const upToCandidate =
  /^(?<name>\S+):\n.*?Candidate: (\S+)\n.*?^ {5}\2 (?<newer>.*?)^ \*\*\* (?<old>\S+)/ms;

export function securityUpdatesSource(): Source {
  let last: { readonly stamp: string; readonly need: Need } | undefined;
  return {
    name: 'security-updates',
    async ask(context) {
      const pins = (await listFolder('/', pinFolder)).map((name) => `${pinFolder}/${name}`);
      const stamp = String(await Promise.all([...inputs, ...pins].map(changedAt)));
      if (last?.stamp === stamp) return last.need;
      // A simulation could outlast the installation, which would then no longer explain why the
      // other sources couldn't tell.
      const obstacle = await packageObstacle(context.root);
      if (obstacle !== undefined) return { needed: 'unknown', why: obstacle.why };
      const found = await findUpdates(context);
      // This source never requests a reboot, so its failure leaves no doubt about one.
      if ('fault' in found) return { needed: 'no', unchecked: found.fault };
      const uninstalled = found.value.length > 0 ? found.value : undefined;
      last = { stamp, need: { needed: 'no', uninstalled } };
      return last.need;
    },
  };
}

/** Returns the installed packages that lack a security update, each as `name=version`. */
async function findUpdates(context: SourceContext): Promise<QueryResult<string[]>> {
  const plan = await runApt(simulation, context);
  if ('fault' in plan) return plan;
  const found: string[] = [];
  const others =
    /^.* kept back:\n((?: .*\n)+)/m.exec(plan.value)?.[1]?.match(/\S+/g) ?? ([] as string[]);
  // Each upgrade is `Inst NAME [OLD] (NEW ORIGINS [ARCHITECTURE])`.
  for (const [, name = '', old, origins = ''] of plan.value.matchAll(
    /^Inst (\S+) \[(\S+)\] \(\S+ ([^)]*)/gm,
  )) {
    if (/-security[:, ]/i.test(origins)) found.push(`${name}=${old}`);
    else others.push(name);
  }
  if (others.length === 0) return { value: found };
  // A newer ordinary update, as in a point release, hides a security update from the simulation.
  const policy = await runApt(['apt-cache', 'policy', ...others], context);
  if ('fault' in policy) return policy;
  for (const block of policy.value.split(/^(?=\S)/m)) {
    const { name, newer = '', old } = upToCandidate.exec(block)?.groups ?? {};
    if (/^ +\d+ \S+ \S+-security\//m.test(newer)) found.push(`${name}=${old}`);
  }
  return { value: found };
}

async function runApt(
  words: readonly string[],
  context: SourceContext,
): Promise<QueryResult<string>> {
  const env = { ...context.env, LC_ALL: 'C' };
  const end = await runProgram([...words, ...readOnly], {
    ...context,
    env,
    outputBytesMax: listBytesMax,
  });
  if (end.code === 0) return { value: end.output };
  return { fault: `${words.slice(0, 2).join(' ')}: ${failureOf(end)}` };
}
