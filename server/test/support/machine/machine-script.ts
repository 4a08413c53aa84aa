import type { ByteString } from '@lockstep/client/protocol';
import type { Command } from '../../../../test/support/golden.ts';
import { authVersion } from '../../../src/core/cluster/cluster-version.ts';
import type { Command as MachineCommand, Origin } from '../../../src/core/commands/command.ts';
import { encodeCommand } from '../../../src/core/commands/command-codec.ts';
import type { Reply } from '../../../src/core/commands/reply.ts';
import { LeaseClock } from '../../../src/core/lease/lease-expiry-clock.ts';
import {
  type AuthInfo,
  type KeyValue,
  noLease,
  type RangeRequest,
  type TxnRequest,
} from '../../../src/core/model.ts';
import { Machine } from '../../../src/core/state-machine.ts';
import { MachineRestorer } from '../../../src/core/state-restorer.ts';
import {
  type ConnectionWatches,
  WatchDispatcher,
} from '../../../src/core/watch/watch-dispatcher.ts';
import { range } from '../store-requests.ts';
import { describePairs, describeReply } from './describe-replies.ts';
import { permissionsOf } from './permissions.ts';
import { operationOf, parseCompare, putOf, splitList } from './txn.ts';

const ticksPerSecond = 10;

/** Runs scripts on a state machine with its watch hub and lease clock, without Raft. */
export class MachineScript {
  #machine = new Machine(
    ['1', '2', '3'].map((memberId) => ({
      memberId,
      name: memberId,
      peerAddress: '',
      clientAddress: '',
      directoryId: '',
    })),
  );
  #clock = new LeaseClock({ ticksPerSecond });
  readonly #hub = new WatchDispatcher(this.#machine.store);
  readonly #stream: ConnectionWatches;
  readonly #lines: string[] = [];
  #index = 0;

  constructor() {
    this.#machine.leases.observe(this.#clock);
    this.#stream = this.#hub.open({
      ready: () => true,
      events: (ids, { revision, events }) => {
        const shown = events.map(({ kv, prevKv }) => {
          const before = prevKv === undefined ? '' : ` (was ${prevKv.value})`;
          return kv.version === 0 ? `${kv.key} deleted${before}` : `${kv.key}=${kv.value}${before}`;
        });
        this.#lines.push(`  watch ${ids.join()}: ${revision} ${shown.join(', ')}`);
      },
      progress: (ids, revision) => this.#lines.push(`  watch ${ids.join()}: progress ${revision}`),
      ended: (id, { reason, resumeRevision }) =>
        this.#lines.push(`  watch ${id}: ended, ${reason}, resume at ${resumeRevision}`),
    });
  }

  readonly run = (command: Command): Iterable<string> => {
    this.#lines.length = 0;
    const verb = this.#commands[command.verb] ?? command.fail(`unknown verb "${command.verb}"`);
    verb(command);
    while (this.#hub.hasWork) this.#hub.work();
    return [...this.#lines];
  };

  #print(line: string): void {
    this.#lines.push(line);
  }

  /** Applies a command and prints its reply and its events. */
  #apply(machineCommand: MachineCommand, command?: Command): Reply {
    this.#index++;
    const origin: Origin = { incarnation: 1, sequence: this.#index };
    const number = command?.option('once');
    const [clientId = '', sequence = 0, ackedBelow = 0] = number?.split('/') ?? [];
    const once = { clientId, sequence: Number(sequence), ackedBelow: Number(ackedBelow) };
    const mark = number === undefined ? undefined : once;
    const authInfo = this.#authInfo(command);
    const first = this.#machine.build.firstVersionOf(machineCommand);
    const version = authInfo === undefined ? first : Math.max(first, authVersion);
    const payload = encodeCommand(origin, machineCommand, mark, version, authInfo);
    const applied = this.#machine.apply(payload, this.#index);
    this.#print(describeReply(applied.reply, applied.revision));
    if (applied.events.length > 0) this.#print(`  wrote ${describeEvents(applied.events.slice())}`);
    this.#hub.publish(applied.events);
    return applied.reply;
  }

  /** `as=ada` uses the current auth revision, `as=ada@3` revision 3. */
  #authInfo(command: Command | undefined): AuthInfo | undefined {
    const [user, revision] = command?.option('as')?.split('@') ?? [];
    if (user === undefined) return undefined;
    return { user, authRevision: Number(revision ?? this.#machine.auth.state.revision) };
  }

  readonly #commands: Readonly<Record<string, (command: Command) => void>> = {
    /**
     * `put KEY VALUE [lease=ID] [ignore=value,lease]`. Mutations also take
     * `once=CLIENT/SEQUENCE/ACKED` and `as=USER`.
     */
    put: (command) => {
      const request = putOf(command.word('a key'), command.maybeWord() ?? '', {
        lease: command.option('lease') ?? noLease,
        ignoreValue: command.option('ignore')?.includes('value') === true,
        ignoreLease: command.option('ignore')?.includes('lease') === true,
      });
      this.#apply({ type: 'put', ...request }, command);
    },
    /** `delete KEY [end=KEY]`; `end=NONE` is no end, and the key `ALL` is every key. */
    delete: (command) => {
      this.#apply({ type: 'deleteRange', ...rangeOf(command), prevKv: true }, command);
    },
    /** `txn if="CONDITIONS" then="OPERATIONS" else="OPERATIONS"`, see `txn.ts`. */
    txn: (command) => {
      const branch = (name: string) => splitList(command.option(name)).map(operationOf);
      const request: TxnRequest = {
        compares: splitList(command.option('if')).map(parseCompare),
        success: branch('then'),
        failure: branch('else'),
      };
      this.#apply({ type: 'txn', ...request }, command);
    },
    /**
     * `get KEY [end=KEY] [rev=N] [limit=N] [sort=TARGET:ORDER] [show=keys|count] [min-mod=N] ...`.
     */
    get: (command) => this.#get(command),
    compact: (command) => {
      this.#apply({ type: 'compact', revision: Number(command.word('a revision')) }, command);
    },
    advance: (command) => {
      this.#apply({ type: 'advance', revision: Number(command.word('a revision')) }, command);
    },
    /** Frees the memory of compacted revisions. */
    sweep: () => {
      const { store } = this.#machine;
      const before = store.countVersions();
      while (store.hasGarbage) store.sweep(1);
      const left = store.countVersions();
      this.#print(`${before - left} versions swept, ${left} left`);
    },
    grant: (command) => {
      const id = command.word('an id');
      this.#apply({ type: 'leaseGrant', id, ttl: Number(command.word('seconds')) }, command);
    },
    revoke: (command) => {
      this.#apply({ type: 'leaseRevoke', id: command.word('an id') }, command);
    },
    renew: (command) => {
      this.#apply({ type: 'leaseRenew', ids: command.word('ids').split(',') }, command);
    },
    /** Advances the lease clock. */
    seconds: (command) => {
      const ticks = Number(command.word('how many')) * ticksPerSecond;
      for (let tick = 0; tick < ticks; tick++) this.#clock.tick();
      const due = this.#clock.due(100).map(({ id }) => id);
      this.#print(`due: ${due.join() || 'none'}`);
    },
    'expire-due': () => {
      this.#apply({ type: 'leaseExpire', marks: this.#clock.due(100) });
    },
    /**
     * `expire-as-of ID N`: an expiry that was proposed when the lease had N more renewals than now
     * (N may be negative).
     */
    'expire-as-of': (command) => {
      const id = command.word('an id');
      const renewals = Number(command.word('renewals it knew'));
      const known = this.#machine.leases.get(id)?.renewals ?? 0;
      this.#apply({ type: 'leaseExpire', marks: [{ id, renewals: known + renewals }] });
    },
    checkpoint: () => {
      const checkpoints = this.#clock.checkpoints(100);
      this.#apply({ type: 'leaseCheckpoint', checkpoints });
    },
    lease: (command) => {
      const id = command.word('an id');
      const { leases } = this.#machine;
      const record = leases.get(id);
      const left = this.#clock.remainingSeconds(id);
      this.#print(
        record === undefined
          ? 'no such lease'
          : `${record.ttl} s, ${left} s left, keys: ${leases.keys(id).join() || 'none'}`,
      );
    },
    register: (command) => {
      this.#apply({ type: 'registerClient' }, command);
    },
    alarm: () => {
      this.#apply({ type: 'raiseAlarm', memberId: '1', alarm: 'nospace' });
    },
    disarm: () => {
      this.#apply({ type: 'clearAlarm', memberId: '', alarm: '' });
    },
    check: () => {
      this.#apply({ type: 'hashCheck' });
    },
    report: (command) => {
      const memberId = command.word('a member');
      const hash = Number(command.word('a hash'));
      const { check } = this.#machine.hashCheck.view();
      this.#apply({ type: 'hashReport', memberId, check, hash });
      const alarms = this.#machine.alarms.list();
      this.#print(
        `alarms: ${alarms.map((each) => `${each.alarm} ${each.memberId}`).join() || 'none'}`,
      );
    },
    /** `upgrade [to=VERSION]` raises the cluster version. */
    upgrade: (command) => {
      const version = Number(command.option('to') ?? 2);
      this.#apply({ type: 'raiseClusterVersion', version });
    },
    rights: (command) => {
      this.#apply({ type: 'auth', change: permissionsOf(command) }, command);
      const { enabled, revision } = this.#machine.auth.state;
      this.#print(`  rights ${enabled ? 'enforced' : 'not enforced'}, auth revision ${revision}`);
    },
    'may-read': (command) => {
      const user = command.word('a user');
      const may = this.#machine.auth.state.permissionsOf(user).permits('read', rangeOf(command));
      this.#print(may ? 'yes' : 'no');
    },
    /** Restores the state from a snapshot. */
    restart: () => {
      const restorer = new MachineRestorer();
      for (const chunk of this.#machine.image().chunks()) restorer.push(chunk);
      this.#machine = restorer.finish();
      this.#clock = new LeaseClock({ ticksPerSecond });
      this.#machine.leases.observe(this.#clock);
      this.#hub.replaceSource(this.#machine.store);
    },
    /** `watch ID KEY [end=KEY] [from=N] [credits=N] [with=prev,keys,no-put,no-delete,progress]`. */
    watch: (command) => {
      const id = Number(command.word('an id'));
      const flags = command.option('with') ?? '';
      const credits = command.option('credits');
      const spec = {
        ranges: [rangeOf(command)],
        prevKv: flags.includes('prev'),
        noPut: flags.includes('no-put'),
        noDelete: flags.includes('no-delete'),
        keysOnly: flags.includes('keys'),
      };
      const request = {
        ...spec,
        progressNotify: flags.includes('progress'),
        credits: credits === undefined ? undefined : Number(credits),
        startRevision: Number(command.option('from') ?? 0),
      };
      this.#print(`watches from ${this.#stream.create(id, request)}`);
    },
    credit: (command) => {
      this.#stream.credit(Number(command.word('a watch')), Number(command.word('how many')));
    },
    progress: () => this.#hub.progressDue(),
  };

  #get(command: Command): void {
    const { store } = this.#machine;
    const [sortTarget = 'key', sortOrder = 'none'] = command.option('sort')?.split(':') ?? [];
    const show = command.option('show') ?? '';
    const bound = (name: string): number => Number(command.option(name) ?? 0);
    const request: RangeRequest = {
      ...rangeOf(command),
      limit: bound('limit'),
      revision: bound('rev'),
      keysOnly: show === 'keys',
      countOnly: show === 'count',
      // An invalid value must appear in the trace.
      sortOrder: sortOrder as RangeRequest['sortOrder'],
      sortTarget: sortTarget as RangeRequest['sortTarget'],
      minModRevision: bound('min-mod'),
      maxModRevision: bound('max-mod'),
      minCreateRevision: bound('min-create'),
      maxCreateRevision: bound('max-create'),
    };
    const refused = store.refusal(request.revision);
    if (refused !== undefined) return this.#print(refused);
    const { kvs, more, count } = range(store, request);
    this.#print(`${describePairs(kvs)}; count ${count}${more ? ', more' : ''}`);
  }
}

function rangeOf(command: Command): { key: ByteString; rangeEnd: ByteString } {
  const key = command.word('a key');
  const end = command.option('end') ?? '';
  return {
    key: (key === 'ALL' ? '\0' : key) as ByteString,
    rangeEnd: (end === 'NONE' || key === 'ALL' ? '\0' : end) as ByteString,
  };
}

function describeEvents(events: readonly KeyValue[]): string {
  return events
    .map(({ key, value, version, modRevision, createRevision, lease }) => {
      if (version === 0) return `${modRevision} ${key} deleted`;
      const on = lease === noLease ? '' : ` lease ${lease}`;
      return `${modRevision} ${key}=${value} v${version} created ${createRevision}${on}`;
    })
    .join('; ');
}
