import { type Client, Session } from '@lockstep/client';
import { invalid } from '@lockstep/client/internal';

/** A session, or what stands for the one that the locks of a client share. */
export interface SessionSource extends Pick<Session, 'client' | 'remainingMs' | 'current'> {
  /** Whether a wait whose session is lost continues with the next one. A session that the caller has opened ends its waits. */
  readonly outlastsLoss?: boolean | undefined;
  /** The latest result of `current`, if this is no session itself. */
  readonly latest?: Session | undefined;
}

const ofClients = new WeakMap<Client, SharedSession>();

/** Returns the source of the sessions for a lock. @throws InvalidError if the argument is neither a session nor a client. */
export function sessionSource(given: SessionSource | Client): SessionSource {
  if (typeof given !== 'object' || given === null) {
    throw invalid('the first argument of a lock must be a Client or a Session');
  }
  if ('client' in given) return given;
  const known = ofClients.get(given);
  if (known !== undefined) return known;
  const made = new SharedSession(given);
  ofClients.set(given, made);
  return made;
}

/** Opens a session when the first lock needs it. The client closes it. */
class SharedSession implements SessionSource {
  readonly outlastsLoss = true;
  readonly client: Client;
  latest: Session | undefined;
  #opened: Promise<Session> | undefined;

  constructor(client: Client) {
    this.client = client;
  }

  /** The session itself tells how long it lasts. */
  remainingMs(): number {
    return 0;
  }

  async current(): Promise<Session> {
    const opened = this.#opened ?? Session.open(this.client);
    this.#opened = opened;
    try {
      this.latest = await (await opened).current();
      return this.latest;
    } catch (error) {
      if (this.#opened === opened) this.#opened = undefined;
      throw error;
    }
  }
}
