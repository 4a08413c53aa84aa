import { connectedAgent, soaked } from '../../../../test/support/connected-agent.ts';
import type { Command } from '../../../../test/support/golden.ts';
import { statusOf } from '../../src/policy/diagnosis/status.ts';
import { documentedWaitKind } from '../../src/policy/documented/kinds.ts';
import { Fleet } from '../../src/policy/fleet/fleet.ts';
import { type RegisteredHost, slotOf } from '../../src/policy/records/host-phases.ts';
import { FleetKeys } from '../../src/policy/records/keys.ts';
import { parseLimit } from '../../src/policy/records/limit.ts';
import { decodeHost, encodeHost } from '../../src/policy/records/stored-host.ts';
import { hostJson } from '../../src/policy/records/stored-spellings.ts';
import { decide, whyNot } from '../../src/policy/rules/decide-grants.ts';
import { recordHealth } from '../../src/policy/steps/health.ts';
import {
  requestReboot,
  withdrawRequest,
  withQueuePlace,
} from '../../src/policy/steps/reboot-requests.ts';
import { registerHost } from '../../src/policy/steps/registration.ts';
import { expiredSlots } from '../../src/policy/steps/slot-deadlines.ts';
import * as slots from '../../src/policy/steps/slot-transitions.ts';
import type { Step } from '../../src/policy/steps/step.ts';

/** Runs scripts on a fleet without a store: records, a clock and the resulting decisions. */
export class RebootScript {
  readonly #keys = new FleetKeys();
  readonly #fleet = new Fleet(this.#keys);
  #now = Date.UTC(2030, 0, 1);
  #revision = 1;
  #grants = 0;
  #memberFault: string | undefined;
  #lines: string[] = [];

  readonly run = (command: Command): Iterable<string> => {
    this.#lines = [];
    const verb = this.#verbs[command.verb] ?? command.fail(`unknown verb "${command.verb}"`);
    verb(command);
    return this.#lines;
  };

  readonly #verbs: Readonly<Record<string, (command: Command) => void>> = {
    at: (command) => {
      const text = command.word('a time');
      this.#now = Date.parse(text.includes('T') ? `${text}Z` : `2030-01-01T${text}Z`);
    },
    group: (command) => {
      const name = command.word('a name');
      this.#put(this.#keys.group(name), policyOf(command));
    },
    fleet: (command) => this.#put(this.#keys.fleet, policyOf(command)),
    raw: (command) => {
      const key = command.word('a key');
      this.#fleet.apply(key, command.word('a value'), ++this.#revision);
    },
    host: (command) => {
      const group = command.option('group') ?? command.fail('a host needs group=');
      const zone = command.option('zone');
      const member = command.option('member');
      const via = command.option('via') === 'fleetlock' ? 'fleetlock' : 'agent';
      for (const id of command.words()) {
        const facts = {
          id,
          group,
          via,
          bootId: '1',
          version: 'v1',
          ...(zone && { zone }),
          ...(member && { member }),
        } as const;
        this.#write(registerHost(undefined, facts, this.#now));
        if (via === 'agent') this.#put(`reboot/alive/${id}`, connectedAgent);
      }
    },
    silent: (command) => {
      for (const id of command.words())
        this.#fleet.apply(`reboot/alive/${id}`, undefined, ++this.#revision);
    },
    red: (command) => {
      const when = { session: '', at: this.#now };
      for (const id of command.words())
        this.#write(recordHealth(this.#host(id), { cause: 'check', why: 'it answers 500' }, when));
    },
    ask: (command) => {
      const target = command.option('target');
      const reason = command.option('reason') ?? 'an update';
      for (const id of command.words()) {
        const step = requestReboot(
          this.#host(id),
          { reason, origin: 'source', ...(target && { target }) },
          this.#now,
        );
        if (step === undefined) this.#print(`${id} asked already`);
        else this.#write(step);
      }
    },
    pause: (command) =>
      this.#put(this.#scope(command), { by: 'ann', reason: 'a doubt', at: this.#now }),
    resume: (command) => this.#fleet.apply(this.#scope(command), undefined, ++this.#revision),
    order: (command) => {
      const id = command.word('a host');
      const isForRedHost = this.#host(id).health.kind === 'unhealthy';
      this.#put(this.#keys.now(id), { by: 'ann', reason: 'now', at: this.#now, isForRedHost });
    },
    failure: (command) => {
      const group = command.word('a group');
      const grant = command.word('a grant');
      const version = command.option('version');
      const record = {
        host: `host-${grant}`,
        group,
        at: this.#now,
        reason: 'it broke',
        ...(version && { version }),
      };
      this.#put(this.#keys.failure(group, grant), record);
    },
    forget: (command) => {
      const group = command.word('a group');
      this.#fleet.apply(
        this.#keys.failure(group, command.word('a grant')),
        undefined,
        ++this.#revision,
      );
    },
    members: (command) => {
      this.#memberFault = command.words().join(' ') || undefined;
    },
    begin: (command) => this.#step(command, (now, id) => slots.markDraining(now, id, this.#now)),
    leave: (command) => this.#step(command, (now, id) => slots.markRebooting(now, id, this.#now)),
    back: (command) =>
      this.#step(command, (now, grant) =>
        slots.markVerifying(now, {
          slotId: grant,
          at: this.#now,
          bootId: command.option('boot') ?? '2',
          version: 'v2',
        }),
      ),
    done: (command) => this.#step(command, (now, id) => slots.markDone(now, id, this.#now)),
    fail: (command) => {
      const isInService = command.option('serves') === 'yes';
      this.#step(command, (now, grant) =>
        slots.markFailed(now, {
          slotId: grant,
          at: this.#now,
          reason: 'it is broken',
          isInService,
          blames: 'update',
        }),
      );
    },
    release: (command) =>
      this.#step(command, (now) =>
        slots.releaseSlot(now, { at: this.#now, reason: 'gone', isAlive: true }),
      ),
    settle: (command) => {
      const id = command.word('a host');
      const step = withdrawRequest(this.#host(id), this.#now);
      if (step !== undefined) this.#write(step);
    },
    decide: () => this.#decide(),
    due: () => {
      const due = expiredSlots(this.#fleet, this.#now);
      for (const { host, step } of due.now) {
        this.#print(`${host.record.id}: ${step.kind}, ${step.reason}`);
        this.#write(step);
      }
      this.#print(`next ${this.#time(due.next)}`);
    },
    why: (command) => {
      for (const id of command.words()) {
        for (const { kind, message, until } of whyNot(this.#fleet, id, this.#circumstances)) {
          this.#print(
            `${id} ${documentedWaitKind(kind)}: ${message}${until === undefined ? '' : `, until ${this.#time(until)}`}`,
          );
        }
      }
    },
    status: () => {
      const { groups, hosts } = statusOf(this.#fleet, this.#circumstances);
      for (const { name, taken, slots: all, hosts: count, waiting, isHalted } of groups) {
        this.#print(
          `${name}: ${taken} of ${all} slots, ${count} hosts, ${waiting} waiting${isHalted ? ', breaker open' : ''}`,
        );
      }
      for (const { id, state, position, slot, isQuarantined } of hosts) {
        const place = position === undefined ? '' : ` ${position}.`;
        this.#print(
          `  ${id} ${state}${place}${slot === undefined ? '' : ` grant ${slot.id}`}${isQuarantined ? ' quarantined' : ''}`,
        );
      }
    },
  };

  get #circumstances() {
    return { now: this.#now, ...(this.#memberFault && { memberFault: this.#memberFault }) };
  }

  #decide(): void {
    const { grants, wakeAt } = decide(this.#fleet, this.#circumstances);
    for (const { host, ...times } of grants) {
      const id = String(++this.#grants);
      const { rebootBy } = times;
      const until = rebootBy === undefined ? '' : `, reboot by ${this.#time(rebootBy)}`;
      this.#print(`${host.record.id} gets ${id}, start by ${this.#time(times.startBy)}${until}`);
      this.#write(slots.grantSlot(decodeHost(host.record), { id, at: this.#now, ...times }));
      const pace = { grantedAt: this.#now };
      this.#put(this.#keys.pace(host.record.group), pace);
      this.#put(this.#keys.fleetPace, pace);
    }
    if (grants.length === 0) this.#print('nobody');
    if (wakeAt !== undefined) this.#print(`wake at ${this.#time(wakeAt)}`);
  }

  #step(command: Command, make: (now: RegisteredHost, grant: string) => Step): void {
    for (const id of command.words()) {
      const host = this.#host(id);
      try {
        this.#write(make(host, command.option('grant') ?? slotOf(host.phase)?.id ?? ''));
      } catch (error) {
        this.#print(`refused: ${error instanceof Error ? error.message : String(error)}`);
      }
    }
  }

  #write(taken: Step): void {
    const { id } = taken.host;
    const was = this.#fleet.hosts.get(id);
    const step = withQueuePlace(was?.phase, was?.revision ?? 0, taken);
    // Scripts have no soak period.
    const record = encodeHost(step.host);
    this.#put(this.#keys.host(id), { ...JSON.parse(hostJson(record)), ...soaked });
    const { failure, releases } = step;
    if (failure !== undefined) {
      const { group } = record;
      this.#put(this.#keys.failure(group, failure.id), { ...failure, host: id, group });
    }
    if (releases === undefined) return;
    this.#put(this.#keys.pace(record.group), { grantedAt: releases.at, releasedAt: this.#now });
    this.#fleet.apply(this.#keys.now(id), undefined, ++this.#revision);
  }

  #host(id: string): RegisteredHost {
    const host = this.#fleet.hosts.get(id);
    if (host === undefined) throw new Error(`the script has no host ${id}`);
    return decodeHost(host.record);
  }

  #put(key: string, value: object): void {
    this.#fleet.apply(key, JSON.stringify(value), ++this.#revision);
  }

  #scope(command: Command): string {
    const kind = command.word('fleet, group or host');
    if (kind === 'fleet') return this.#keys.fleetPause;
    const name = command.word('a name');
    return kind === 'group' ? this.#keys.groupPause(name) : this.#keys.hostPause(name);
  }

  #time(at: number | undefined): string {
    if (at === undefined) return 'never';
    const text = new Date(at).toISOString();
    return text.startsWith('2030-01-01') ? text.slice(11, 19) : text.slice(0, 19);
  }

  #print(line: string): void {
    this.#lines.push(line);
  }
}

/** Parses `limit=2 zone-limit=1 gap=60 windows="a;b"`, with times in seconds. */
function policyOf(command: Command): object {
  const limit = command.option('limit');
  const zoneLimit = command.option('zone-limit');
  const windows = command.option('windows');
  const blackouts = command.option('blackouts');
  const policy: Record<string, unknown> = {
    ...(limit && { limit: parseLimit(limit) }),
    ...(zoneLimit && { zoneLimit: parseLimit(zoneLimit) }),
    ...(windows && { windows: windows.split(';') }),
    ...(blackouts && { blackouts: blackouts.split(';') }),
  };
  const times = {
    gap: 'gapMs',
    'start-within': 'startWithinMs',
    'overdue-after': 'overdueAfterMs',
  };
  for (const [option, name] of Object.entries(times)) {
    const seconds = command.option(option);
    if (seconds !== undefined) policy[name] = Number(seconds) * 1000;
  }
  const counts = {
    'break-after': 'breakAfter',
    'write-off': 'writeOff',
    'boots-max': 'bootsMax',
    priority: 'priority',
  };
  for (const [option, name] of Object.entries(counts)) {
    const count = command.option(option);
    if (count !== undefined) policy[name] = Number(count);
  }
  return policy;
}
