/** The part of a session that {@link SessionProvider} needs. */
interface SessionLike {
  remainingMs(): number;
  close(): Promise<void>;
}

type State<Session> =
  | { readonly kind: 'empty' }
  | { readonly kind: 'opening'; readonly opened: Promise<Session> }
  | { readonly kind: 'opened'; readonly session: Session };

/** Gives all callers the same session, and opens the next one when that session has ended. */
export class SessionProvider<Session extends SessionLike> {
  readonly #open: () => Promise<Session>;
  #state: State<Session> = { kind: 'empty' };

  constructor(open: () => Promise<Session>) {
    this.#open = open;
  }

  /** The session that was opened last. It may have ended. */
  get latest(): Session | undefined {
    return this.#state.kind === 'opened' ? this.#state.session : undefined;
  }

  /**
   * Returns the live session, opening a new one if needed.
   * @throws any error from `open`. The next call then tries again.
   */
  async current(): Promise<Session> {
    const { latest } = this;
    if (latest !== undefined && latest.remainingMs() > 0) return latest;
    if (this.#state.kind === 'opening') return this.#state.opened;
    const opening = { kind: 'opening', opened: this.#open() } as const;
    this.#state = opening;
    let next: State<Session> = { kind: 'empty' };
    try {
      next = { kind: 'opened', session: await opening.opened };
      return next.session;
    } finally {
      if (this.#state === opening) this.#state = next;
    }
  }

  /** Closes the current session, even one that is still opening. Never rejects. */
  async close(): Promise<void> {
    const present = this.#state.kind === 'opening' ? this.#state.opened : this.latest;
    this.#state = { kind: 'empty' };
    const session = await Promise.resolve(present).catch(() => undefined);
    if (session !== undefined && session.remainingMs() > 0) await session.close();
  }
}
