export const lastKey = 'the-end';

/** In `snapshot.br`. */
export const snapshotFile = 'member.snap';

export const compactRevision = 9;

export const users = {
  root: 'root of the stored data',
  writer: 'writer of the stored data',
  reader: 'reader of the stored data',
} as const;

/**
 * The member list of the stored cluster contains these addresses, so they cannot change. `freePorts` gives their ports
 * to no other test.
 */
export const peerAddresses = {
  a: '127.0.0.1:12701',
  b: '127.0.0.1:12702',
  d: '127.0.0.1:12704',
} as const;

/** Held by a test while it runs the stored cluster. */
export const clusterLockPort = 12_700;

/** Files that were imported, by their prefix. `content` is what they hold after the later changes. */
export const documents = {
  'app/': {
    file: 'app.json',
    text: '{"version": "1.10", "db": {"port": 5432, "host": "db-1"}, "zones": ["a", "b"], "off": null}',
    content: { version: '1.10', db: { port: 5440, host: 'db-2' }, zones: ['a', 'b'], off: null },
  },
  'site/': {
    file: 'site.yaml',
    text: 'title: "123"\nlimits: {}\nmail/from:\n  secure: true\n',
    content: { title: '123', limits: {}, 'mail/from': { secure: true } },
  },
  'env/': {
    file: '.env',
    text: 'DEBUG=false\nWORKERS=4\n',
    content: { DEBUG: 'false', WORKERS: '4' },
  },
} as const;

/** The URL of a webhook whose messages are still pending. */
export const webhook = 'https://hooks.example/reboots';
