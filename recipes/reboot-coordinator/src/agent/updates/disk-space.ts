import { ifValid } from '../../policy/policy-error.ts';
import { readFailure } from '../../policy/records/record-validators.ts';
import type { AgentContext } from '../context.ts';
import type { Obstacle } from '../host.ts';

/** Whether a disk is too full is only an estimate, so it holds no host back without evidence. */
const failuresMin = 2;

/** Makes a host with a full disk wait if these packages have filled other hosts' disks. */
export async function diskSpaceObstacle(
  packages: readonly string[],
  { settings, store, until }: AgentContext,
): Promise<Obstacle | undefined> {
  const fullDisk = await settings.host.installer?.whyDiskFull?.();
  if (fullDisk === undefined) return undefined;
  const wanted = new Set(packages);
  let failures = 0;
  for await (const { text } of store.records(store.keys.allFailures, { signal: until })) {
    const failure = ifValid(() => readFailure(text));
    if (failure?.isLocal && failure.packages?.some((one) => wanted.has(one))) failures++;
  }
  if (failures < failuresMin) return undefined;
  const why = `${fullDisk}, and this update has already failed on full disks, so free up space there`;
  return { cause: 'half-installed', why };
}
