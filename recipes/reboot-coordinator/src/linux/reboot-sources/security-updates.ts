/** Finds the security updates that apt knows of, whether or not anything is set to install them. */
import type { Need } from '../../agent/host.ts';
import { packagesMax } from '../../policy/records/package-lists.ts';
import { listFolder } from '../../system/host-files.ts';
import { changedAt } from '../packages/installer-files.ts';
import { packageObstacle } from '../packages/package-state.ts';
import { packageName } from '../packages/package-system.ts';
import { type AptResult, aptPolicy, simulateUpgrade } from './apt-query.ts';
import { findOutranked } from './outranked-updates.ts';
import type { Source, SourceContext } from './reboot-source.ts';

export const securityUpdatesName = 'security-updates';

const inputs = ['/var/lib/dpkg/status', '/var/lib/apt/lists'];
const settingFolders = [
  '/etc/apt',
  '/etc/apt/apt.conf.d',
  '/etc/apt/preferences.d',
  '/etc/apt/sources.list.d',
];

/** Matches a package's versions from apt's candidate down to the installed one. Others are pinned. */
const upToCandidate =
  /^(?<name>\S+):\n.*?Candidate: (\S+)\n.*?^ {5}\2 (?<newer>.*?)^ \*\*\* (?<old>\S+)/ms;

export function securityUpdatesSource(): Source {
  let last: { readonly stamp: string; readonly need: Need } | undefined;
  return {
    name: securityUpdatesName,
    async ask(context) {
      const stamp = await stampOfInputs();
      if (last?.stamp === stamp) return last.need;
      // A simulation could outlast the installation, which would then no longer explain why the
      // other sources couldn't tell.
      const obstacle = await packageObstacle(context.root);
      if (obstacle !== undefined) return { needed: 'unknown', why: obstacle.why };
      const found = await findNeed(context);
      // This source never requests a reboot, so its failure leaves no doubt about one.
      const need: Need = 'fault' in found ? { needed: 'no', unchecked: found.fault } : found.value;
      if ('value' in found || found.isLasting) last = { stamp, need };
      return need;
    },
  };
}

async function stampOfInputs(): Promise<string> {
  const filesIn = async (folder: string): Promise<string[]> =>
    (await listFolder('/', folder)).map((name) => `${folder}/${name}`);
  const settings = (await Promise.all(settingFolders.map(filesIn))).flat();
  return String(await Promise.all([...inputs, ...settings].map(changedAt)));
}

async function findNeed(context: SourceContext): Promise<AptResult<Need>> {
  const updates = await findUpdates(context);
  if ('fault' in updates) return updates;
  const ranked = await findOutranked(context);
  if ('fault' in ranked) return ranked;
  const uninstalled = updates.value.length > 0 ? updates.value : undefined;
  const installable = new Set(updates.value.map(packageName));
  const outranked = ranked.value.filter((name) => !installable.has(name)).slice(0, packagesMax);
  return { value: { needed: 'no', uninstalled, ...(outranked.length > 0 && { outranked }) } };
}

/** Returns the installed packages that lack a security update, each as `name=version`. */
async function findUpdates(context: SourceContext): Promise<AptResult<string[]>> {
  const plan = await simulateUpgrade([], context);
  if ('fault' in plan) return plan;
  const found: string[] = [];
  const others = [...plan.value.kept];
  for (const { name, old, from } of plan.value.upgrades) {
    if (/-security[:, ]/i.test(from)) found.push(`${name}=${old}`);
    else others.push(name);
  }
  if (others.length === 0) return { value: found };
  // A newer ordinary update, as in a point release, hides a security update from the simulation.
  const policy = await aptPolicy(others, context);
  if ('fault' in policy) return policy;
  for (const block of policy.value.split(/^(?=\S)/m)) {
    const { name, newer = '', old } = upToCandidate.exec(block)?.groups ?? {};
    if (/^ +\d+ \S+ \S+-security\//m.test(newer)) found.push(`${name}=${old}`);
  }
  return { value: found };
}
