import {
  checkedOptions,
  invalid,
  type OptionRules,
  optionRule as rule,
} from '@lockstep/client/internal';
import type { Labels } from '../policy/records/labels.ts';
import { checkedGroup, checkedId } from '../store/validate-names.ts';
import { CompleteHost } from './complete-host.ts';
import type { Host } from './host.ts';

export interface AgentOptions {
  /** The interface to the host that this agent reboots. */
  readonly host: Host;
  /** The host's ID, which must be unique in the fleet and stable across reboots. */
  readonly id: string;
  readonly group: string;
  readonly zone?: string | undefined;
  /** The display name. Defaults to the ID. */
  readonly name?: string | undefined;
  readonly labels?: Labels | undefined;
  /** The name of the store member that runs on this host, if any. */
  readonly member?: string | undefined;
  /**
   * Looks up the member name if `member` is unset. Called when the agent connects and while the
   * host needs a reboot.
   */
  readonly findMember?: ((signal: AbortSignal) => Promise<string | undefined>) | undefined;
  /** A hash of a secret unique to this machine, used to detect clones with the same ID. */
  readonly credential?: string | undefined;
  /** The fleet's name in the store. Default `reboot`. */
  readonly fleet?: string | undefined;
  /**
   * Whether to remove the host from the fleet if its agent stops without a slot and does not return
   * within the group's `overdueAfterMs`. Until then, the host counts as down. Intended for
   * disposable machines, such as those in an autoscaling group. Default false.
   */
  readonly decommissionOnStop?: boolean | undefined;
  /**
   * How often to check whether a reboot is needed. Default 1 min. Health checks run at least every
   * 10 s.
   */
  readonly pollMs?: number | undefined;
  /** How often to run the health checks after a reboot. Default 2 s. */
  readonly checkEveryMs?: number | undefined;
  /**
   * How long the health checks have to pass after a reboot before it is recorded as failed. Default
   * 10 min.
   */
  readonly verifyWithinMs?: number | undefined;
  /** How long the host has to go down after the reboot command. Default 5 min. */
  readonly leaveWithinMs?: number | undefined;
  /**
   * The TTL of the agent's session, in seconds. When the session expires, the host is treated as
   * down. Default 60.
   */
  readonly ttl?: number | undefined;
  /** Called with a log message for each step the agent takes. */
  readonly onEvent?: ((sentence: string) => void) | undefined;
}

export interface AgentSettings extends Omit<AgentOptions, 'host'> {
  readonly host: CompleteHost;
  readonly pollMs: number;
  readonly checkEveryMs: number;
  readonly verifyWithinMs: number;
  readonly leaveWithinMs: number;
  readonly ttl: number;
  readonly onEvent: (sentence: string) => void;
}

const optionRules: OptionRules<AgentOptions> = {
  host: rule.required(rule.object),
  id: true,
  group: true,
  // An empty string in any of these would make the host's record invalid, which holds up the whole
  // fleet.
  zone: rule.filledText,
  name: rule.filledText,
  member: rule.filledText,
  credential: rule.filledText,
  labels: rule.texts,
  findMember: rule.function,
  fleet: rule.text,
  decommissionOnStop: rule.flag,
  pollMs: rule.orText(rule.ms),
  checkEveryMs: rule.orText(rule.ms),
  verifyWithinMs: rule.orText(rule.ms),
  leaveWithinMs: rule.orText(rule.ms),
  ttl: rule.ttl,
  onEvent: rule.function,
};

/** @throws InvalidError when an option is invalid. */
export function agentSettings(given: AgentOptions): AgentSettings {
  const options = checkedOptions('new Agent()', given, optionRules);
  checkedId(options.id);
  checkedGroup(options.group);
  rejectTargetMethod(options.host);
  return {
    ...options,
    pollMs: options.pollMs ?? 60_000,
    checkEveryMs: options.checkEveryMs ?? 2_000,
    verifyWithinMs: options.verifyWithinMs ?? 10 * 60_000,
    leaveWithinMs: options.leaveWithinMs ?? 5 * 60_000,
    ttl: options.ttl ?? 60,
    onEvent: options.onEvent ?? (() => {}),
    host: new CompleteHost(options.host),
  };
}

/** Ignoring the removed method would let the host reboot into a blocked version. */
function rejectTargetMethod(host: Host): void {
  if (host.nextVersion !== undefined || typeof Reflect.get(host, 'target') !== 'function') return;
  throw invalid(
    "the host's target() method is no longer called; rename it to nextVersion() and return { target }",
  );
}
