/** The settings of a member and a gateway with their types and defaults. */

import { defaultClientPort } from '@lockstep/client/internal/protocol';
import * as z from 'zod';
import { ConfigError } from './config-error.ts';
import {
  address,
  addresses,
  bytes,
  cluster,
  consoleLabel,
  dnsName,
  list,
  memberName,
  milliseconds,
  oneOf,
  origins,
  seconds,
  text,
  wholeNumber,
} from './setting-kinds.ts';
import { tlsSchema } from './tls.ts';
import { type UpstreamKey, upstreamSchema } from './upstream-settings.ts';

export interface AuthConfig {
  /** `simple` or, as in etcd, `jwt,sign-method=...,pub-key=FILE,priv-key=FILE,ttl=10m`. */
  readonly authToken: string;
  /** Lifetime of a simple token in seconds. */
  readonly authTokenTtl: number;
}

const authDefaults = { authToken: 'simple', authTokenTtl: 300 } as const;

const authSettings = {
  authToken: text.default(authDefaults.authToken),
  authTokenTtl: seconds(1, 31_536_000).default(authDefaults.authTokenTtl),
};

export const logLevels = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof logLevels)[number];

const initialClusterStates = ['new', 'existing'] as const;
export type InitialClusterState = (typeof initialClusterStates)[number];

const autoCompactionModes = ['periodic', 'revision', 'off'] as const;
export type AutoCompactionMode = (typeof autoCompactionModes)[number];

const mebibyte = 1024 * 1024;
const minuteMs = 60_000;

export const defaults = {
  name: 'default',
  dataDir: './lockstep-data',
  listen: `127.0.0.1:${defaultClientPort}`,
  initialClusterToken: 'lockstep',
  allowOrigins: [],
  hostWhitelist: [],
  heartbeatMs: 100,
  electionMs: 1_000,
  logEntriesKept: 5_000,
  // `memorySizes` reduces these defaults if the heap is small.
  walSegmentBytes: 64 * mebibyte,
  snapshotBytesMin: 64 * mebibyte,
  logBytesKept: 64 * mebibyte,
  uncommittedBytesMax: 64 * mebibyte,
  quotaBytes: 2048 * mebibyte,
  autoCompactionMode: 'periodic',
  autoCompactionRetentionMs: 60 * minuteMs,
  autoCompactionRevisions: 100_000,
  archiveBytes: 512 * mebibyte,
  hashCheckMs: minuteMs,
  logLevel: 'info',
  ...authDefaults,
} as const;

export const schema = z.object({
  name: memberName.default(defaults.name),
  dataDir: text.default(defaults.dataDir),
  listen: address.default(defaults.listen),
  advertise: address.optional(),
  alsoListen: addresses.default([]),
  metricsListen: addresses.default([]),
  peerListen: address.optional(),
  peerAdvertise: address.optional(),
  initialCluster: cluster.optional(),
  initialClusterState: oneOf(initialClusterStates).optional(),
  join: addresses
    .refine((given) => given.length > 0, 'must contain at least one host:port')
    .optional(),
  discoverySrv: dnsName.optional(),
  discoverySrvName: text.optional(),
  initialClusterToken: text.default(defaults.initialClusterToken),
  allowOrigins: origins.default([...defaults.allowOrigins]),
  hostWhitelist: list.default([...defaults.hostWhitelist]),
  consoleLabel: consoleLabel.optional(),
  ...tlsSchema,
  heartbeatMs: milliseconds(10, 60_000).default(defaults.heartbeatMs),
  electionMs: milliseconds(50, 600_000).default(defaults.electionMs),
  walSegmentBytes: bytes(64 * 1024)
    // The frames of the log are aligned to 8 bytes.
    .refine((value) => value % 8 === 0, 'must be a multiple of 8')
    .optional(),
  snapshotBytesMin: bytes(64 * 1024).optional(),
  logEntriesKept: wholeNumber(1, 10_000_000).default(defaults.logEntriesKept),
  logBytesKept: bytes(64 * 1024).optional(),
  uncommittedBytesMax: bytes(2 * mebibyte).optional(),
  quotaBytes: bytes(mebibyte).optional(),
  autoCompactionMode: oneOf(autoCompactionModes).default(defaults.autoCompactionMode),
  autoCompactionRetentionMs: milliseconds(0, 2 ** 45)
    .refine((ms) => ms === 0 || ms >= 1_000, 'must be at least 1000, or 0 to keep all history')
    .default(defaults.autoCompactionRetentionMs),
  autoCompactionRevisions: wholeNumber(0, 2 ** 50).default(defaults.autoCompactionRevisions),
  archiveBytes: bytes(0).default(defaults.archiveBytes),
  maxRequestBytes: bytes(0).optional(),
  maxTxnOps: wholeNumber(0, 2 ** 31).optional(),
  archiveRetentionMs: milliseconds(1_000, 2 ** 45).optional(),
  hashCheckMs: milliseconds(1_000, 2 ** 40).default(defaults.hashCheckMs),
  clusterVersionMax: wholeNumber(1, 255).optional(),
  logLevel: oneOf(logLevels).default(defaults.logLevel),
  ...authSettings,
  ...upstreamSchema,
});

export type SettingKey = keyof z.infer<typeof schema>;

/** Member settings for programmatic use. Settings left undefined use their defaults. */
export type Settings = {
  readonly [Key in Exclude<keyof typeof schema.shape, 'initialCluster' | UpstreamKey>]?:
    | z.infer<typeof schema>[Key]
    | undefined;
} & {
  /**
   * The initial members, as a map from name to host:port, or as an array or comma-separated string
   * of `name=host:port`.
   */
  readonly initialCluster?:
    | Readonly<Record<string, string>>
    | readonly string[]
    | string
    | undefined;
};

/**
 * Unvalidated settings from flags, environment variables or a file. Undefined settings get their
 * defaults.
 */
export type RawConfig = { readonly [Key in SettingKey]?: unknown };

export const settingKeys = Object.keys(schema.shape) as readonly SettingKey[];

/** Returns the name of a setting as a flag (without dashes) and in YAML, such as `data-dir`. */
export function settingName(key: SettingKey): string {
  // Singular, because the flag is repeated for each origin.
  if (key === 'allowOrigins') return 'allow-origin';
  return key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Returns the environment variable of a setting, such as `LOCKSTEP_DATA_DIR`. */
export function settingVariable(key: SettingKey): string {
  return `LOCKSTEP_${settingName(key).replaceAll('-', '_').toUpperCase()}`;
}

/**
 * Returns the name of a setting as it appears in messages: the flag for an operator, the key for a
 * program.
 */
export type SettingWording = (key: SettingKey) => string;

/** Where a setting was given; `image` for the defaults of a container image. */
export type SettingSource = 'flag' | 'variable' | 'file' | 'image';

export const asFlag: SettingWording = (key) => `--${settingName(key)}`;

/** Validates each setting and adds the defaults. @throws ConfigError with all problems. */
export function parseSettings(raw: RawConfig, nameOf: SettingWording): z.infer<typeof schema> {
  const parsed = schema.safeParse(raw);
  if (parsed.success) return parsed.data;
  throw new ConfigError(
    parsed.error.issues.map(({ path, message }) => {
      const key = settingKeys.find((known) => known === path[0]);
      if (key === undefined) return message;
      return `${nameOf(key)} ${message}${describeValue(raw[key])}`;
    }),
  );
}

function describeValue(given: unknown): string {
  if (given === undefined) return '';
  if (typeof given !== 'string') return ` (got ${JSON.stringify(given)})`;
  // Point out quotation marks that became part of the value, as happens with `docker --env-file`.
  return /^["']/.test(given)
    ? ` (got ${given}, including the quotation marks)`
    : ` (got "${given}")`;
}
