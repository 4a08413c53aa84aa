import { counterStart } from '@lockstep/client/internal/protocol';
import type { Once } from '@lockstep/client/protocol';
import { assert } from '../../../server/src/core/base/assert.ts';
import type { Random } from '../../../server/src/core/base/random.ts';
import type { KeyValue } from '../../../server/src/core/model.ts';
import type { Outcome, Request } from '../../support/checkers/history.ts';
import type { Coverage } from '../checks/coverage.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { Call } from './call.ts';

const mustNotRun = 'must never be written';

/**
 * A client with exactly-once mutations. It retries each mutation on different members until there
 * is an answer, and sends the mutation once more afterwards. Every mutation must run once and
 * always return the same answer.
 */
export class OnceActor {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #coverage: Coverage;
  /** The mutations that ran on the attempt that was answered, rather than on an earlier one. */
  writes = 0;
  #clientId: string | undefined;
  #sequence = counterStart.value;

  constructor(cluster: SimCluster, world: { random: Random; coverage: Coverage }) {
    this.#cluster = cluster;
    this.#random = world.random;
    this.#coverage = world.coverage;
  }

  act(call: Call, value: string): void {
    const clientId = this.#clientId;
    if (clientId === undefined) return this.#register(call);
    // A mutation whose reply was acknowledged long ago must not run again.
    if (this.#sequence > counterStart.value + 40 && this.#random.oneIn(6))
      return this.#repeatForgotten(call, clientId);
    const sequence = ++this.#sequence;
    const once = { clientId, sequence, ackedBelow: Math.max(0, sequence - 20) };
    const request: Request = { type: 'put', key: 'once', value, prevKv: true };
    const begun = call.client.begin(request);
    this.#send(call, request, { once, tries: 3 }, (outcome) => {
      call.client.end(begun, outcome);
      const host = call.client.pickRunningHost();
      // A refused mutation did not run, so repeating it would run it.
      if (host === undefined || outcome.type === 'refused') return call.next();
      call.client.send(
        request,
        host,
        (again) => {
          this.#compare(outcome, again, sequence);
          call.next();
        },
        once,
      );
    });
  }

  /**
   * Retries until there is an answer or no try is left. If an earlier try may have run, a later
   * refusal leaves the outcome unknown.
   */
  #send(
    call: Call,
    request: Request,
    { once, tries }: { once: Once; tries: number },
    then: (outcome: Outcome) => void,
    isUnsure = false,
  ): void {
    const host = call.client.pickRunningHost() ?? call.host;
    call.client.send(
      request,
      host,
      (outcome) => {
        if (outcome.type === 'ok') {
          if (isUnsure) this.#coverage.reach('mutation retried until it was answered');
          else this.writes++;
          return then(outcome);
        }
        const unsure = isUnsure || outcome.type === 'unknown';
        if (tries > 1) return this.#send(call, request, { once, tries: tries - 1 }, then, unsure);
        then(unsure ? { type: 'unknown' } : outcome);
      },
      once,
    );
  }

  #register(call: Call): void {
    const { member } = call.host;
    if (member === undefined) return call.next();
    let isOver = false;
    const next = (): void => {
      if (!isOver) call.next();
      isOver = true;
    };
    this.#cluster.time.after(8_000, next);
    member.propose({ type: 'registerClient' }, (outcome) => {
      if (outcome.ok && outcome.reply.type === 'registerClient') {
        this.#clientId ??= outcome.reply.clientId;
      }
      next();
    });
  }

  #repeatForgotten(call: Call, clientId: string): void {
    const request: Request = { type: 'put', key: 'once', value: mustNotRun };
    const once = { clientId, sequence: counterStart.value + 1, ackedBelow: 0 };
    call.client.send(
      request,
      call.host,
      (outcome) => {
        assert(outcome.type !== 'ok', 'a mutation with an evicted reply was accepted');
        if (outcome.type === 'refused' && outcome.code === 'reply_evicted') {
          this.#coverage.reach('mutation with an evicted reply refused');
        }
        call.next();
      },
      once,
    );
  }

  #compare(first: Outcome, again: Outcome, sequence: number): void {
    if (first.type !== 'ok' || again.type !== 'ok') return;
    this.#coverage.reach('repeated mutation got its first answer');
    assert(
      first.revision === again.revision &&
        JSON.stringify(first.answer) === JSON.stringify(again.answer),
      `mutation ${sequence} returned revision ${first.revision} first and ${again.revision} when repeated`,
    );
  }

  checkEnd(history: readonly KeyValue[]): void {
    const ranTwice = history.some(({ value }) => value === mustNotRun);
    assert(!ranTwice, 'a mutation ran again after its reply was evicted');
  }
}
