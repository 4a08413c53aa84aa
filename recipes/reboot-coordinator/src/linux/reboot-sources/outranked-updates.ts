/**
 * Finds the security updates that apt knows of but would never install, because
 * `APT::Default-Release` or a pin for a whole release ranks another archive higher.
 */
import { osRelease } from '../../system/os-release.ts';
import { type AptResult, aptPolicy, simulateUpgrade } from './apt-query.ts';
import type { SourceContext } from './reboot-source.ts';

const withoutPins = ['Dir::Etc::Preferences=/dev/null', 'Dir::Etc::PreferencesParts=/dev/null'];

/** Returns the names of the packages, which may include some whose update isn't outranked. */
export async function findOutranked(context: SourceContext): Promise<AptResult<string[]>> {
  const policy = await aptPolicy([], context);
  if ('fault' in policy) return policy;
  const [archives = '', pins = ''] = policy.value.split(/^Pinned packages:$/m);
  // Another release's security archive may be pinned low on purpose.
  const suite = `${(await osRelease(context.root)).VERSION_CODENAME}-security`;
  if (!isOutranked(suite, archives)) return { value: [] };
  const plan = await simulateUpgrade([...withoutPins, `APT::Default-Release=${suite}`], context);
  if ('fault' in plan) return plan;
  // An operator who pins one package has accepted its version.
  const pinned: readonly string[] = pins.match(/\S+(?= -> )/g) ?? [];
  const found = plan.value.upgrades.filter((one) => one.isSecurity && !pinned.includes(one.name));
  return { value: found.map(({ name }) => name) };
}

function isOutranked(suite: string, archives: string): boolean {
  const all = Array.from(
    archives.matchAll(/^ *(-?\d+) .*\n +release (.*)/gm),
    ([, priority, fields = '']) => ({ priority: Number(priority), fields: fields.split(',') }),
  );
  const highest = Math.max(...all.map(({ priority }) => priority));
  return all.some(
    ({ priority, fields }) =>
      priority < highest && (fields.includes(`a=${suite}`) || fields.includes(`n=${suite}`)),
  );
}
