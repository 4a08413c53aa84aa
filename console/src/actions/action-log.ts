import { type Client, KeyHistory, type KeyValue } from '@lockstep/client';
import { reservedStart } from '@lockstep/config/internal';
import type { WriteInfo } from '../page/widgets.ts';

/**
 * Each action overwrites this key. Its history is the log, with the time and the author that the
 * member has recorded.
 */
export const actionKey = `${reservedStart}console/last-action`;

const actionsShown = 8;

export interface LoggedAction extends WriteInfo {
  readonly deed: string;
  readonly reason: string;
}

export class ActionLog {
  readonly #client: Client;
  readonly #changed: () => void;
  #actions: readonly LoggedAction[] = [];
  #revision = 0;

  constructor(client: Client, changed: () => void) {
    this.#client = client;
    this.#changed = changed;
  }

  /** The most recent console actions, newest first. */
  get actions(): readonly LoggedAction[] {
    return this.#actions;
  }

  /** Appends an action to the log. @throws any write error. */
  async add(deed: string, reason: string): Promise<void> {
    await this.#client.put(actionKey, JSON.stringify({ deed, reason }));
  }

  /** Reads the log if the key has a new version. After an error, the next call reads it again. */
  refresh(latest: KeyValue | undefined): void {
    if (latest === undefined || latest.modRevision === this.#revision) return;
    this.#revision = latest.modRevision;
    new KeyHistory(this.#client).changes(actionKey, { limit: actionsShown }).then(
      ({ events }) => {
        this.#actions = events.flatMap(({ kv }) => parseAction(kv) ?? []);
        this.#changed();
      },
      () => {
        this.#revision = 0;
      },
    );
  }
}

function parseAction({
  wireValue,
  writtenAt,
  author,
  modRevision,
}: KeyValue): LoggedAction | undefined {
  try {
    const { deed, reason = '' } = JSON.parse(String(wireValue));
    return deed && { deed: String(deed), reason: String(reason), writtenAt, author, modRevision };
  } catch {
    return undefined;
  }
}
