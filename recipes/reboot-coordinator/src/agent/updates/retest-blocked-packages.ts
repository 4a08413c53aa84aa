import type { RegisteredHost } from '../../policy/records/host-phases.ts';
import { packagesMax } from '../../policy/records/package-lists.ts';
import type { Step } from '../../policy/steps/step.ts';
import type { AgentContext } from '../context.ts';

/**
 * Records which of the packages that were blocked after this host's failures are still installed.
 * The coordinator unblocks them if the host stays healthy.
 */
export async function recordRetesting(
  blocked: readonly string[],
  context: AgentContext,
): Promise<void> {
  const { record, settings, store, until } = context;
  const candidates = [...new Set(blocked)].sort().slice(0, packagesMax);
  const found =
    candidates.length === 0
      ? []
      : await settings.host.installer?.installedAmong?.(candidates, until);
  const packages = found ?? [];
  const change = (host: RegisteredHost): Step | undefined => {
    const { packages: known = [], since } = host.retesting ?? {};
    if (String(known) === String(packages)) return undefined;
    const isSubset = since !== undefined && packages.every((one) => known.includes(one));
    const retesting = { packages, since: isSubset ? since : store.clock.now() };
    return { host: { ...host, retesting: packages.length === 0 ? undefined : retesting } };
  };
  if (!until.aborted && record.latest && change(record.latest)) await record.change(change);
}
