import { pause } from '@lockstep/client';
import type { HostRecord } from '../policy/records.ts';
import { policyDefaults } from '../policy/settings.ts';
import { checked, failed, finished, verifying } from '../policy/slots.ts';
import { doubted, unanswered } from '../policy/unknown-need.ts';
import { type AgentContext, checksOf } from './context.ts';
import type { CheckResult } from './host.ts';
import { ShownCheck } from './shown-check.ts';
import { undrainWhenReady } from './undrain.ts';

/**
 * Verifies a host after its reboot: releases the slot once all checks have been green for the soak time. After a
 * restart of the agent, the soak time starts again.
 */
export class Verification {
  readonly #context: AgentContext;

  constructor(context: AgentContext) {
    this.#context = context;
  }

  async run(own: HostRecord): Promise<void> {
    const { settings, until, bootId, version } = this.#context;
    const grant = own.grant?.id ?? '';
    const isKnown =
      own.state === 'verifying' || own.state === 'failed' || own.overdueIn === 'verifying';
    if (!isKnown) {
      await this.#change(grant, (now, at) => verifying(now, { grant, at, bootId, version }));
      settings.onEvent(`rebooted into ${version}; running checks`);
    }
    const undrained = await undrainWhenReady(own, this.#context);
    if (until.aborted) return;
    if (!undrained.isDone) {
      await this.#fail(own, grant, {
        reason: `undraining failed: ${undrained.why}`,
        isInService: false,
      });
      await pause(this.#context.store.client.clock, settings.pollMs, until);
      return;
    }
    if (!(await this.#isGreen(own, grant))) return;
    const target = own.request?.target;
    // The version command may have failed right after the boot. Run it again.
    const runs = await settings.host.version();
    const isOther = target !== undefined && target !== runs && own.state !== 'failed';
    const isNewest = isOther && (await this.#wasInstalledLate(own, runs));
    if (until.aborted) return;
    if (isOther && !isNewest) {
      const reason = `it runs ${runs} instead of ${target}`;
      settings.onEvent(reason);
      await this.#fail(own, grant, { reason, isInService: true });
      return;
    }
    await this.#change(grant, (now, at) => {
      // The host is not known to be patched before its sources have answered in this boot.
      const { record } = doubted(now, unanswered, at) ?? { record: now };
      return finished(this.#proven({ ...record, version: runs }), grant, at);
    });
    settings.onEvent('back in service; slot released');
  }

  /**
   * Returns whether a version was installed after the host had named its target. After a rollback, the running version is
   * also the next one, but the host has run it before.
   */
  async #wasInstalledLate({ grant, earlier = [] }: HostRecord, runs: string): Promise<boolean> {
    const { settings, until } = this.#context;
    if ([grant, ...earlier].some((before) => before?.version === runs)) return false;
    return (await settings.host.nextVersion(until)).target === runs;
  }

  /**
   * Waits until all checks have been green for the soak time. @returns false if the agent was stopped or the slot was
   * released.
   */
  async #isGreen(own: HostRecord, grant: string): Promise<boolean> {
    const { settings, until, store, record } = this.#context;
    const { clock } = store.client;
    const began = clock.now();
    let greenSince: number | undefined;
    let isFailed = own.state === 'failed';
    const shown = new ShownCheck(own.unfit, clock);
    for (;;) {
      // Read the policy each time, so that an operator can correct a wrong check in the meantime.
      const policy = await store.readPolicy(own.group, { signal: until });
      const soakMs = policy?.soakMs ?? policyDefaults.soakMs;
      const found = await this.#check(own, checksOf(policy, own.id));
      if (until.aborted) return false;
      const now = clock.now();
      const why = found.isGreen ? undefined : found.why;
      if (shown.changeTo(why)) {
        settings.onEvent(
          why === undefined
            ? 'no check is red any more'
            : `a check is red after the reboot: ${why}`,
        );
        await this.#change(grant, (record) => checked(record, why));
      }
      if (!found.isGreen) {
        greenSince = undefined;
        if (!isFailed && now - began > settings.verifyWithinMs) {
          isFailed = true;
          await this.#fail(own, grant, { reason: found.why, isInService: false });
        }
      } else {
        greenSince ??= now;
        if (now - greenSince >= soakMs) return true;
      }
      const leftMs = greenSince === undefined ? settings.checkEveryMs : soakMs - (now - greenSince);
      await pause(clock, Math.min(settings.checkEveryMs, Math.max(1, leftMs)), until);
      if (until.aborted) return false;
      if ((await record.read()).grant?.id !== grant) return false;
    }
  }

  /** Runs the checks. A group that has got checks since the drain replaces the check of the services. */
  async #check({ grant }: HostRecord, ofGroup: readonly string[]): Promise<CheckResult> {
    const { settings, until } = this.#context;
    const found = await settings.host.check(ofGroup, until);
    if (!found.isGreen || ofGroup.length > 0) return found;
    return settings.host.checkServices(grant?.services ?? [], until);
  }

  async #fail(
    own: HostRecord,
    grant: string,
    what: { readonly reason: string; readonly isInService: boolean },
  ): Promise<void> {
    if (own.state === 'failed' && !what.isInService) return;
    this.#context.settings.onEvent(`failed: ${what.reason}`);
    await this.#change(grant, (now, at) =>
      failed(what.isInService ? this.#proven(now) : now, { grant, at, ...what }),
    );
  }

  /** Records that the checks were green for the soak time. */
  #proven(record: HostRecord): HostRecord {
    return { ...record, provenIn: this.#context.identity.session.leaseId };
  }

  async #change(
    grant: string,
    make: (now: HostRecord, at: number) => ReturnType<typeof finished>,
  ): Promise<void> {
    const { record, store } = this.#context;
    await record.change(({ record: now }) =>
      now?.grant?.id === grant ? make(now, store.clock.now()) : undefined,
    );
  }
}
