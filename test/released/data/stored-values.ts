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

/** Since 1.1: files whose values keep a type that their text does not show. `changes` are written after the import. */
export const typedDocuments = {
  'typed/yaml/': {
    file: 'typed.yaml',
    text: 'mode: 0644\nquoted: "0644"\nanswer: no\npin: secret\nport: 80\n',
    changes: { pin: '1234', port: '8080' },
  },
  'typed/env/': {
    file: 'typed.env',
    text: 'TOKEN=abc\nWORKERS=4\n',
    changes: { TOKEN: '42' },
  },
} as const;

/** Since 1.1: a key whose first value was erased. */
export const erased = { key: 'secrets/db', value: 'a leaked password' } as const;

/** Since 1.1: the hosts of a group that reboots, in their order. */
export const rolloutHosts = ['rollout-1', 'rollout-2', 'rollout-3', 'rollout-4'] as const;

/** Since 1.1: the options of a job that has failed twice and waits for its last retry. */
export const retriedJob = {
  everyMs: 30 * 24 * 3_600_000,
  retries: 2,
  retryDelayMs: 20 * 24 * 3_600_000,
} as const;

/** Since 1.2: a file that was imported to `nested/db/`, inside another one in `nested/`. `copied/` is a copy of both. */
export const nestedDocument = {
  outer: '{"zone": "7", "db": {"user": "app", "pin": 1}, "mail/port": 25}',
  inner: 'pin: "1234"\npool: 4\n',
  content: { zone: '7', db: { user: 'app', pin: '1234', pool: 4 }, 'mail/port': 25 },
} as const;

/** Since 1.2: what the token of `lockstep reboot init` says. */
export const joinToken = {
  endpoints: ['store-1.example:2379', 'store-2.example:2379'],
  group: 'web',
  ca: '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
  login: { name: 'reboot-agent', password: 'agent of the stored data' },
} as const;

/** Since 1.2: the slot with which the stored host has installed updates, and then rebooted. */
export const storedSlot = { id: 'web-1', group: 'web', grant: '17', reason: 'updates' } as const;
export const storedPackages = ['libssl3=3.0.20', 'nginx=1.22.2'] as const;

/** Since 1.2: the limits that a semaphore has had, the current one last. */
export const resizedLimits = [2, 3, 5, 7] as const;

/** Since 1.2: the kinds of history rows that only the fleet in `updates.br` has. */
export const kindsOfUpdates: readonly string[] = ['installing', 'long wait'];

/** The URL of a webhook whose messages are still pending. */
export const webhook = 'https://hooks.example/reboots';

/** Since 1.3: the load balancer of the fleet in `backends.br`, and its backend of two servers. */
export const statsPage = 'http://lb.example:8404/';
export const storedBackend = { name: `web at ${statsPage}`, spares: 1, isUsed: true } as const;

/** Since 1.3: the host in `first-host.br`. Its certificates expire in December 2036. */
export const firstHost = {
  name: 'web-1',
  address: '127.0.0.1:12710',
  /** Held by a test while it runs the stored member. */
  lockPort: 12_712,
  /** Replaces the host's root directory in `filesWithPaths`. */
  rootMarker: '{root}',
  filesWithPaths: ['member', 'dropIn', 'admin', 'agent'],
} as const;

/** Since 1.4: the updates of the fleet in `canaries.br`. Each scenario has its own, because a block affects all groups. */
export const canaryUpdates = {
  passedPackage: 'libgood=2',
  blockedPackage: 'libbad=2',
  kernelPackage: 'linux-image-6=6',
  passedKernel: 'v2',
  pausedKernel: 'v3',
  suspectKernel: 'v4',
  recentKernel: 'v5',
  blockedKernel: 'v9',
} as const;

/** Since 1.4: an invitation that adds a name to the certificate of a running member. */
export const invitation = {
  address: 'store-2.example:2379',
  memberId: '2',
  endpoints: joinToken.endpoints,
  ca: joinToken.ca,
  login: { name: 'invited', password: 'guest of the stored data' },
  extendedCertificate: '-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n',
} as const;

/** Since 1.5: only `runs.br` has a history row of the first kind. The second is only sent to webhooks. */
export const kindsOfRuns: readonly string[] = ['running', 'resolved'];

/** Since 1.5: the run in `host.br`, whose command has failed. */
export const storedRun = { label: 'deploy.sh', error: 'the command exited with code 3' } as const;

/** Since 1.6: the update that `host-facts.br` failed to install on a full disk. */
export const diskFullPackage = 'libbig=2';

/** Since 1.6: the documents in `cache-files.br`, which follow `app/` with defaults in `common/`. */
export const cachedDocuments = {
  intact: { db: { host: 'db-1', port: 5432 }, greeting: 'grüß "dich"', region: 'eu' },
  /** After every key in `app/` was deleted. */
  emptied: { region: 'eu' },
} as const;

/** Since 1.7: the length of the canary period that is in progress in `incidents.br`. */
export const canaryPeriodMs = 3_600_000;

/** Since 1.7: the update in `dnf.br`, whose installation has failed on a full disk. */
export const dnfPackages = ['openssl=1:3.2.2-6.el9', 'zlib=1.2.11-41.el9'] as const;

/** Since 2.0: why `jobs/paused` is paused. */
export const pauseReason = 'the mail server is moving';

/** Since 2.0: what two hosts in `patching.br` ran and had mounted before their reboots. */
export const storedUnits = ['nginx.service', 'srv-data.mount'] as const;

/** Since 2.0: the installed package for which a host in `patching.br` lacks a security update. */
export const uninstalledPackage = 'libssl3=3.0.19';

/** Since 2.0: why a host in `patching.br` stays outdated. */
export const holdReason = 'its kernel is held';

/** Since 2.0: when the installer in `dnf.br` last changed the package manager's files. */
export const ownChangeAt = 1_800_000_000_000.5;
