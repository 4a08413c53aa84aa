import { DeniedError } from '@lockstep/client';
import { ifValid } from '../../policy/policy-error.ts';
import type { RegisteredHost } from '../../policy/records/host-phases.ts';
import { readFleet } from '../../policy/records/stored-policies.ts';
import { ignoreInvalid } from '../../store/errors.ts';
import { type AgentContext, readStatsPages } from '../context.ts';
import type { Obstacle } from '../host.ts';

export async function onlyBalancerObstacle(
  own: RegisteredHost,
  context: AgentContext,
): Promise<Obstacle | undefined> {
  const { settings, abilities, until } = context;
  const groups = await readStatsPages(context);
  // A host behind a load balancer has no use for the answer.
  const mayRebootAnyTime = abilities.askedBy === 'nobody' && (await hasNoWindow(own, context));
  const why = await settings.host.whyOnlyBalancer(groups, until, mayRebootAnyTime);
  return why === undefined ? undefined : { cause: 'only-balancer', why };
}

async function hasNoWindow(
  { group }: RegisteredHost,
  { store, until: signal }: AgentContext,
): Promise<boolean> {
  const policy = await store.readPolicy(group, { signal }).catch(ignoreInvalid);
  if (policy?.windows?.length) return false;
  try {
    const kv = await store.client.get(store.keys.fleet, { signal });
    return !(kv && ifValid(() => readFleet(kv.value)))?.windows?.length;
  } catch (error) {
    // A per-host role may not be allowed to read the fleet's policy.
    if (error instanceof DeniedError) return false;
    throw error;
  }
}
