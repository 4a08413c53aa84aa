/** Follows a change in how a host names its versions, which is neither an update nor a rollback. */
import { type RegisteredHost, requestOf, slotOf } from '../records/host-phases.ts';

export interface RunningVersion {
  readonly bootId?: string | undefined;
  readonly version?: string | undefined;
  /** See `MachineFacts.versionAliases`. */
  readonly aliases: readonly string[] | undefined;
}

/** Rewrites the host's record as if it had always called the running version by its current name. */
export function withCurrentName(
  host: RegisteredHost,
  { bootId, version, aliases }: RunningVersion,
): RegisteredHost {
  if (version === undefined || aliases === undefined) return host;
  const oldNames = bootId === host.bootId ? [...aliases, host.version] : aliases;
  const isOld = (name: string | undefined): boolean =>
    name !== undefined && oldNames.includes(name);
  const renamed = <Named extends { readonly version?: string | undefined } | undefined>(
    named: Named,
  ): Named => (isOld(named?.version) ? { ...named, version } : named);
  const [slot, request] = [slotOf(host.phase), requestOf(host.phase)];
  const phase = {
    ...host.phase,
    ...(slot && { slot: renamed(slot) }),
    ...(request && isOld(request.target) && { request: { ...request, target: version } }),
  };
  const [running, canaryPeriod] = [renamed(host.running), renamed(host.canaryPeriod)];
  return { ...renamed(host), phase, running, canaryPeriod };
}
