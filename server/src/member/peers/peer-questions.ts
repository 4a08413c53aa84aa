import type { Machine } from '../../core/state-machine.ts';
import type { PeerAnswer, PeerQuestions } from '../../store.ts';
import type { PeerFrame } from './frame.ts';
import type { IncomingLink } from './incoming-link.ts';
import type { Links } from './links.ts';

const answerMsMax = 2_000;

interface Host {
  readonly options: { readonly memberId: string; readonly tickMs: number };
  readonly links: Pick<Links, 'peer'>;
  readonly machine: Pick<Machine, 'members'>;
}

interface Pending {
  readonly memberId: string;
  ticksLeft: number;
  settle(text: string | undefined): void;
}

/**
 * Lets the service ask the other members' services, outside the log. A member has no credentials for
 * another's client port, so the questions use the peer links.
 */
export class Questions implements PeerQuestions {
  readonly #member: Host;
  readonly #pending = new Map<number, Pending>();
  #answer: ((question: string) => Promise<string>) | undefined;
  #lastNumber = 0;

  constructor(member: Host) {
    this.#member = member;
  }

  answerWith(answer: (question: string) => Promise<string>): void {
    this.#answer = answer;
  }

  ask(text: string): Promise<PeerAnswer[]> {
    const { machine, options } = this.#member;
    // A member has no name until it has started.
    const others = machine.members
      .list()
      .filter(({ memberId, name }) => memberId !== options.memberId && name !== '');
    return Promise.all(others.map(({ memberId, name }) => this.#askOne(memberId, name, text)));
  }

  async #askOne(memberId: string, name: string, question: string): Promise<PeerAnswer> {
    const peer = this.#member.links.peer(memberId);
    if (peer?.isUp !== true) return { memberId, name, reason: 'no_response' };
    // An older member would close the link, which also carries Raft.
    if (!peer.takesQuestions) return { memberId, name, reason: 'too_old' };
    const number = ++this.#lastNumber;
    const ticksLeft = Math.ceil(answerMsMax / this.#member.options.tickMs);
    const text = await new Promise<string | undefined>((settle) => {
      this.#pending.set(number, { memberId, ticksLeft, settle });
      peer.send({ type: 'question', number, text: question });
    });
    this.#pending.delete(number);
    return text === undefined
      ? { memberId, name, reason: 'no_response' }
      : { memberId, name, text };
  }

  asked(link: IncomingLink, { number, text }: PeerFrame & { type: 'question' }): void {
    // Any process can dial, but only members may see the clients.
    if (this.#member.machine.members.get(link.memberId) === undefined) return;
    this.#answer?.(text).then(
      (answer) => link.answer({ type: 'answer', number, text: answer }),
      // The asking member reports the missing answer.
      () => {},
    );
  }

  answered(memberId: string, { number, text }: PeerFrame & { type: 'answer' }): void {
    const pending = this.#pending.get(number);
    if (pending?.memberId === memberId) pending.settle(text);
  }

  tick(): void {
    for (const pending of this.#pending.values())
      if (--pending.ticksLeft <= 0) pending.settle(undefined);
  }
}
