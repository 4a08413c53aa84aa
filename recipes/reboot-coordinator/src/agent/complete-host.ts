import type { PackageFacts } from '../policy/records/package-questions.ts';
import { reasonOrDefault } from '../policy/records/record-types.ts';
import { HostRefusedError } from '../store/errors.ts';
import { type CheckOutcome, outcomeOf, type RotationOutcome } from './check-outcome.ts';
import {
  type Abilities,
  type Backend,
  type Backends,
  type BlockedUpdates,
  type CheckResult,
  type HookFacts,
  type HookResult,
  type Host,
  type Installer,
  type MachineFacts,
  type Need,
  type NextVersion,
  type Obstacle,
  type PackageLists,
  type Services,
  type TrialBoot,
  unknownVersion,
} from './host.ts';
import { type LocalRuns, noRuns } from './runs/local-runs.ts';

/**
 * Wraps a user-supplied `Host`, filling in the optional methods and any missing reasons, which
 * records require, and translating its documented names.
 */
export class CompleteHost {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  get installer(): Installer | undefined {
    return this.#host.installer;
  }

  get runs(): LocalRuns {
    return this.#host.runs ?? noRuns;
  }

  get trialBoot(): TrialBoot | undefined {
    return this.#host.trialBoot;
  }

  async bootId(): Promise<string> {
    const id = await this.#host.bootId();
    if (typeof id === 'string' && id !== '') return id;
    throw new HostRefusedError('the host has no boot ID, so reboots cannot be detected');
  }

  async machine(): Promise<MachineFacts> {
    return (await this.#host.machine?.()) ?? {};
  }

  async recordCleanStop(isStopped: boolean): Promise<void> {
    await this.#host.recordCleanStop?.(isStopped);
  }

  async version(): Promise<string> {
    return (await this.#host.version()) || unknownVersion;
  }

  skipUpdates(blocked: BlockedUpdates): void {
    this.#host.holdBack?.(blocked);
  }

  async needsReboot(signal: AbortSignal): Promise<Need> {
    const need = await this.#host.needsReboot(signal);
    if (need.needed === 'unknown') return { needed: 'unknown', why: reasonOrDefault(need.why) };
    if (need.needed === 'no') return { ...need, outdated: need.outdated || undefined };
    const { target, ...others } = need;
    return { ...others, reason: reasonOrDefault(need.reason), target: target || undefined };
  }

  async rescan(signal: AbortSignal): Promise<Need | undefined> {
    return this.#host.rescan?.(signal);
  }

  async packageLists(): Promise<PackageLists | undefined> {
    return this.#host.packageLists?.();
  }

  get describesPackages(): boolean {
    return this.#host.describePackage !== undefined;
  }

  async describePackage(name: string, signal: AbortSignal): Promise<PackageFacts> {
    const facts = await this.#host.describePackage?.(name, signal);
    return facts ?? { versions: [], fault: 'its agent cannot report packages' };
  }

  async watchNeed(onChange: () => void, signal: AbortSignal): Promise<void> {
    await this.#host.watchNeed?.(onChange, signal);
  }

  async nextVersion(signal: AbortSignal): Promise<NextVersion> {
    const { target, targetFault } = (await this.#host.nextVersion?.(signal)) ?? {};
    return { target: target || undefined, targetFault: targetFault || undefined };
  }

  async obstacle(signal: AbortSignal): Promise<Obstacle | undefined> {
    const found = await this.#host.obstacle?.(signal);
    return found && { cause: found.cause, why: reasonOrDefault(found.why) };
  }

  async abilities(): Promise<Abilities> {
    const knowsTarget = this.#host.nextVersion !== undefined;
    return (await this.#host.abilities?.()) ?? { knowsTarget, hasChecks: true };
  }

  async services(signal: AbortSignal): Promise<Services> {
    return (await this.#host.services?.(signal)) ?? { names: [] };
  }

  async checkServices(names: readonly string[], signal: AbortSignal): Promise<CheckOutcome> {
    const result = names.length === 0 ? undefined : await this.#host.checkServices?.(names, signal);
    return withCheckReason(result ?? { isGreen: true });
  }

  async isLast(signal: AbortSignal): Promise<boolean> {
    return (await this.#host.isLast?.(signal)) === true;
  }

  async whyOnlyBalancer(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
    mayRebootAnyTime?: boolean,
  ): Promise<string | undefined> {
    return this.#host.whyOnlyBalancer?.(groups, signal, mayRebootAnyTime);
  }

  async backends(pages: readonly string[], signal: AbortSignal): Promise<Backends> {
    const found = (await this.#host.backends?.(pages, signal)) ?? [];
    return 'fault' in found ? found : sanitizeBackends(found);
  }

  async otherBalancers(
    groups: readonly (readonly string[])[],
    signal: AbortSignal,
  ): Promise<readonly Backend[]> {
    return sanitizeBackends((await this.#host.otherBalancers?.(groups, signal)) ?? []);
  }

  async drain(...given: Parameters<Host['drain']>): Promise<HookResult> {
    return withHookReason(await this.#host.drain(...given));
  }

  async isReady(signal: AbortSignal): Promise<CheckOutcome> {
    return withCheckReason((await this.#host.isReady?.(signal)) ?? { isGreen: true });
  }

  async undrain(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    return withHookReason(await this.#host.undrain(facts, signal));
  }

  async check(extra: readonly string[], signal: AbortSignal): Promise<CheckOutcome> {
    return withCheckReason(await this.#host.check(extra, signal));
  }

  setBalancers(pages: readonly string[], name: string): void {
    this.#host.setBalancers?.(pages, name);
  }

  async retireBalancers(isInFleet: (id: string) => Promise<boolean>): Promise<void> {
    await this.#host.retireBalancers?.(isInFleet);
  }

  async inRotation(signal?: AbortSignal, isDecisive?: boolean): Promise<RotationOutcome> {
    const found = (await this.#host.inRotation?.(signal, isDecisive)) ?? { isGreen: true };
    return { ...withCheckReason(found), isReturning: found.isReturning, isHeld: found.isHeld };
  }

  async reboot(facts: HookFacts, signal: AbortSignal): Promise<HookResult> {
    return withHookReason(await this.#host.reboot(facts, signal));
  }

  async isGoingDown(): Promise<boolean> {
    return (await this.#host.isGoingDown?.()) === true;
  }
}

/**
 * Coerces user-supplied backends to valid values, because an invalid host record would hold up
 * every reboot in the fleet.
 */
function sanitizeBackends(backends: readonly Backend[]): Backend[] {
  return backends.map(({ name, spares, isUsed }) => ({
    name: String(name) || 'unnamed',
    spares: Math.min(Math.max(Math.floor(spares) || 0, 0), Number.MAX_SAFE_INTEGER),
    isUsed: Boolean(isUsed),
  }));
}

function withCheckReason(result: CheckResult): CheckOutcome {
  const outcome = outcomeOf(result);
  return outcome.isHealthy ? outcome : { isHealthy: false, why: reasonOrDefault(outcome.why) };
}

function withHookReason(result: HookResult): HookResult {
  return result.isDone ? result : { isDone: false, why: reasonOrDefault(result.why) };
}
