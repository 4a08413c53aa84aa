import type { TestContext } from 'node:test';
import type { Client, ClientOptions, Session, SessionOptions } from '@lockstep/client';
import { createTestCluster, type TestCluster } from '@lockstep/server/testing';
import { noUnhandledRejections } from '../unhandled.ts';
import { clientOf, present, type Version } from '../versions.ts';

export async function startCluster(t: TestContext, members = 3, seed = 7): Promise<TestCluster> {
  noUnhandledRejections(t);
  const cluster = await createTestCluster({ members, seed });
  t.after(() => cluster.close());
  return cluster;
}

/** A client with its own network connection, like a separate process. */
export interface OwnProcess {
  readonly version: Version;
  readonly client: Client;
  /** Delays all messages in both directions, or delivers the delayed ones. */
  cutOff(is: boolean): void;
  /** Drops all further messages to the client; messages from the client still arrive. */
  deafen(): void;
}

/** A process that competes for a lock, permit or leadership. */
export interface Contender extends OwnProcess {
  readonly session: Session;
}

export async function contender(
  cluster: TestCluster,
  ttl = 10,
  options: SessionOptions = {},
  version: Version = present,
): Promise<Contender> {
  const own = cuttableClient(cluster, undefined, version);
  const session = await version.client.Session.open(own.client, { ttl, ...options });
  return { ...own, session };
}

/**
 * Returns a client that can be partitioned from the cluster without affecting others. As with TCP,
 * delayed messages arrive later in order, unless one side closes the connection.
 */
export function cuttableClient(
  cluster: TestCluster,
  endpoints?: readonly string[],
  version: Version = present,
  options: Pick<ClientOptions, 'clock'> = {},
): OwnProcess {
  let isCutOff = false;
  let isDeaf = false;
  let held: (() => void)[] = [];
  const pass = (what: () => void): void => {
    if (isCutOff) held.push(what);
    else what();
  };
  const { dial } = cluster.clientOptions();
  const client = clientOf(cluster, version, {
    ...options,
    ...(endpoints === undefined ? {} : { endpoints, learnEndpoints: false }),
    dial: (url, handler) => {
      let isClosed = false;
      const toClient = (what: () => void): void => {
        // A killed client stays cut off, so its queue would grow with every heartbeat.
        if (isClosed) return;
        pass(() => {
          if (!isClosed && !isDeaf) what();
        });
      };
      const transport = dial(url, {
        opened: () => toClient(() => handler.opened()),
        closed: (end) => toClient(() => handler.closed(end)),
        frame: (text) => toClient(() => handler.frame(text)),
        alive: () => toClient(() => handler.alive()),
      });
      return {
        send: (frames) => pass(() => transport.send(frames)),
        close: () => {
          isClosed = true;
          pass(() => transport.close());
        },
      };
    },
  });
  return {
    version,
    client,
    cutOff: (is) => {
      isCutOff = is;
      if (is) return;
      const late = held;
      held = [];
      for (const what of late) what();
    },
    deafen: () => {
      isDeaf = true;
    },
  };
}
