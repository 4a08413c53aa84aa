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
  const archive = outrankedArchive(suite, archives);
  if (archive === undefined) return { value: [] };
  const plan = await simulateUpgrade([...withoutPins, `APT::Default-Release=${suite}`], context);
  if ('fault' in plan) return plan;
  // An operator who pins one package has accepted its version.
  const pinned: readonly string[] = pins.match(/\S+(?= -> )/g) ?? [];
  const found = plan.value.upgrades.filter(
    ({ name, from }) => from.split(/[ ,:/]/).includes(archive) && !pinned.includes(name),
  );
  return { value: found.map(({ name }) => name) };
}

/**
 * Returns apt's name for the suite if another one of the distribution has a higher priority. A
 * vendor's archive doesn't count, because the vendor ships the fixes for its packages.
 */
function outrankedArchive(suite: string, archives: string): string | undefined {
  const all = Array.from(archives.matchAll(/^ *(-?\d+) .*\n +release (.*)/gm), (match) => {
    const field = (name: string): string | undefined =>
      match[2]
        ?.split(',')
        .find((one) => one.startsWith(`${name}=`))
        ?.slice(2);
    return { priority: Number(match[1]), origin: field('o'), names: [field('a'), field('n')] };
  });
  const outranked = all.find(
    ({ priority, origin, names }) =>
      names.includes(suite) && all.some((one) => one.origin === origin && one.priority > priority),
  );
  return outranked && (outranked.names[0] ?? suite);
}
