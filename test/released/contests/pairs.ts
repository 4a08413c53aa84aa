import type { TestContext } from 'node:test';
import type { TestCluster } from '@lockstep/server/testing';
import { type Contender, contender, startCluster } from '../../support/contests/contenders.ts';
import { present, type Version } from '../../support/versions.ts';

/** For tests in which the first and the second version have different roles. One of them is this version. */
export function eitherWay(released: Version): readonly (readonly [Version, Version])[] {
  return [
    [released, present],
    [present, released],
  ];
}

export async function startBoth(
  t: TestContext,
  first: Version,
  second: Version,
): Promise<readonly [TestCluster, Contender, Contender]> {
  const cluster = await startCluster(t, 1);
  return [cluster, await contender(cluster, 5, {}, first), await contender(cluster, 5, {}, second)];
}
