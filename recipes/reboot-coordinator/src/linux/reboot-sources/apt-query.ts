import { failureOf, runProgram } from '../../system/shell-command.ts';
import { listBytesMax } from '../packages/package-system.ts';
import type { SourceContext } from './reboot-source.ts';

/** `isLasting`: apt has rejected the host's state, and will until that changes. */
export type AptResult<Value> =
  { readonly value: Value } | { readonly fault: string; readonly isLasting: boolean };

/** Without its caches, apt writes nothing. */
const readOnly = ['Dir::Cache::pkgcache=', 'Dir::Cache::srcpkgcache='];
/** Overrides the host's settings that would change the output, or forbid ignoring holds. */
const defaults = ['APT::Get::Assume-Yes=false', 'APT::Get::Show-Versions=false', 'quiet=0'];

/** Returns the output of `apt-cache policy`. */
export function aptPolicy(
  names: readonly string[],
  context: SourceContext,
): Promise<AptResult<string>> {
  return runApt(['apt-cache', 'policy', ...names], [], context);
}

export interface UpgradePlan {
  /** `from` lists the archives with the new version, as in `Debian-Security:12/stable-security`. */
  readonly upgrades: readonly { name: string; old: string; from: string }[];
  readonly kept: readonly string[];
}

/** Simulates a full upgrade, which takes no lock. */
export async function simulateUpgrade(
  settings: readonly string[],
  context: SourceContext,
): Promise<AptResult<UpgradePlan>> {
  const words = ['apt-get', '-s', '--ignore-hold', 'dist-upgrade'];
  const plan = await runApt(words, [...defaults, ...settings], context);
  if ('fault' in plan) return plan;
  // Each upgrade is `Inst NAME [OLD] (NEW ORIGINS [ARCHITECTURE])`.
  const upgrades = Array.from(
    plan.value.matchAll(/^Inst (\S+) \[(\S+)\] \(\S+ ([^)]*)/gm),
    ([, name = '', old = '', from = '']) => ({ name, old, from }),
  );
  const kept = /^.* kept back:\n((?: .*\n)+)/m.exec(plan.value)?.[1]?.match(/\S+/g) ?? [];
  return { value: { upgrades, kept } };
}

async function runApt(
  words: readonly string[],
  settings: readonly string[],
  context: SourceContext,
): Promise<AptResult<string>> {
  const options = [...settings, ...readOnly].flatMap((one) => ['-o', one]);
  const end = await runProgram([...words, ...options], {
    ...context,
    env: { ...context.env, LC_ALL: 'C' },
    outputBytesMax: listBytesMax,
  });
  if (end.code === 0) return { value: end.output };
  const fault = `${words.slice(0, 2).join(' ')}: ${failureOf(end)}`;
  // Other failures, such as a lack of memory or disk space, go away without a change to apt's files.
  return { fault, isLasting: /unmet dependencies/i.test(end.output + end.errors) };
}
