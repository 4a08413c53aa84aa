/**
 * Reads etcd's flags and environment variables, and merges them with Lockstep's own and with the
 * configuration file. `etcd-flags.ts` lists the flags, and `translate-etcd-flags.ts` translates
 * their values.
 */
import { nearest } from '@lockstep/client/internal/protocol';
import { plaintextUrl } from './address-schemes.ts';
import { ConfigError } from './config-error.ts';
import {
  asFlag,
  defaults,
  type RawConfig,
  type SettingKey,
  type SettingSource,
  type SettingWording,
  settingKeys,
  settingName,
  settingVariable,
} from './settings.ts';
import {
  defaultPrefix,
  defaultVariable,
  mergeRaw,
  rawFromEnvironment,
  rawFromOptions,
} from './sources.ts';
import { etcdReaders } from './translate-etcd-flags.ts';
import { booleanOf } from './units.ts';

export { durationMs } from './units.ts';

/** The given etcd flags by name; "true" for a flag without a value. */
export type EtcdGiven = Readonly<Record<string, string>>;

const modeFlag = 'auto-compaction-mode';

export interface EtcdSettings {
  readonly raw: RawConfig;
  readonly warnings: readonly string[];
}

export interface MergedSettings extends EtcdSettings {
  /** Returns the name under which a setting was given, such as `ETCD_DATA_DIR`. */
  readonly nameOf: SettingWording;
  /** Returns where a setting was given; undefined if it was not. */
  readonly sourceOf: (key: SettingKey) => SettingSource | undefined;
  /** Certificates that the member must create, for `--auto-tls` and `--peer-auto-tls`. */
  readonly selfSigned: readonly SelfSigned[];
}

/** The settings in a configuration file that use etcd's names. */
export interface EtcdFile {
  readonly given: EtcdGiven;
  /** The path of the file, for messages. */
  readonly where?: string | undefined;
  /**
   * `--config-file` or `ETCD_CONFIG_FILE`, if the file was specified that way. As in etcd, the file
   * then replaces all other etcd settings.
   */
  readonly namedBy?: string | undefined;
}

type Options = Readonly<Record<string, unknown>>;
type Environment = Readonly<Record<string, string | undefined>>;

/** The settings from one source, such as the flags, and how error messages refer to them. */
interface Source {
  readonly raw: RawConfig;
  readonly nameOf: SettingWording;
  readonly kind: SettingSource;
}

/**
 * Merges flags, environment variables and the file, each of which may use Lockstep's names or
 * etcd's. In order of precedence: flags, `LOCKSTEP_*`, `ETCD_*`, then the file.
 * @param file the settings in the file that use Lockstep's names.
 * @throws ConfigError for unsupported etcd flags, or if the command line or the file has a setting
 * under both names.
 */
export function mergeSources(
  options: Options,
  environment: Environment,
  file: RawConfig = {},
  { given: givenInFile, where, namedBy }: EtcdFile = { given: {} },
): MergedSettings {
  const effective = withoutOverridden(options, environment, namedBy);
  const nativeFlags: Source = {
    raw: rawFromOptions(effective.options),
    nameOf: asFlag,
    kind: 'flag',
  };
  const nativeVariables: Source = {
    raw: rawFromEnvironment(environment),
    nameOf: settingVariable,
    kind: 'variable',
  };
  const nameInFile = (name: string): string =>
    where === undefined ? `--${name}` : `${name} in ${where}`;
  const nativeFile: Source = {
    raw: file,
    nameOf: (key) => nameInFile(settingName(key)),
    kind: 'file',
  };
  const imageDefaults: Source = {
    raw: rawFromEnvironment(environment, defaultVariable),
    nameOf: defaultVariable,
    kind: 'image',
  };
  const givenFlags = etcdFromOptions(effective.options);
  const givenVariables = etcdFromEnvironment(effective.environment);
  // Resolve the auto-compaction mode across all sources first, because it determines the
  // retention's unit.
  const modeIn = (given: EtcdGiven): RawConfig => ({ autoCompactionMode: given[modeFlag] });
  const { autoCompactionMode: mode } = mergeRaw(
    nativeFlags.raw,
    nativeVariables.raw,
    modeIn(givenVariables),
    file,
    modeIn(givenInFile),
  );
  refuseDuplicates(givenFlags, nativeFlags.raw, mode, formatFlag);
  refuseDuplicates(givenInFile, file, mode, nameInFile);
  const flags = { ...readEtcd(givenFlags, { mode }), kind: 'flag' as const };
  const variables = {
    ...readEtcd(givenVariables, { mode, say: etcdVariable }),
    kind: 'variable' as const,
  };
  const etcdFile = { ...readEtcd(givenInFile, { mode, say: nameInFile }), kind: 'file' as const };
  const sources = withClientUrls(
    [flags, nativeFlags, nativeVariables, variables, nativeFile, etcdFile, imageDefaults],
    [variables, etcdFile],
  );
  const found = (key: SettingKey): Source | undefined =>
    sources.find(({ raw }) => raw[key] !== undefined);
  const displayName = (name: string): string => {
    if (givenFlags[name] !== undefined) return formatFlag(name);
    return givenVariables[name] === undefined ? nameInFile(name) : etcdVariable(name);
  };
  const selfSigned = planSelfSigned(
    { ...givenInFile, ...givenVariables, ...givenFlags },
    mergeRaw(...sources.map(({ raw }) => raw)),
    displayName,
  );
  const nameOf: SettingWording = (key) => {
    const source = found(key);
    if (source !== undefined) return source.nameOf(key);
    if (selfSigned.raw[key] === undefined) return asFlag(key);
    return displayName(key.startsWith('peer') ? 'peer-auto-tls' : 'auto-tls');
  };
  const unknown = unknownVariables(environment).map((name) => `${name} is not a known setting`);
  const merged = mergeRaw(...sources.map(({ raw }) => raw), selfSigned.raw);
  refuseEmptyMemberNames(merged, environment);
  return {
    raw: merged,
    warnings: [
      ...effective.warnings,
      ...[flags, variables, etcdFile].flatMap(({ warnings }) => warnings),
      ...selfSigned.warnings,
      ...unknown,
      ...misspelledVariables(environment),
    ],
    nameOf,
    sourceOf: (key) => found(key)?.kind,
    selfSigned: selfSigned.certificates,
  };
}

/**
 * etcd's single list of client URLs maps to `listen` and `alsoListen`, so a higher-precedence
 * source that sets `listen` replaces the whole list.
 */
function withClientUrls(
  sources: readonly Source[],
  etcdSources: readonly Source[],
): readonly Source[] {
  return sources.map((source, at) => {
    const isReplaced = sources.slice(0, at).some(({ raw }) => raw.listen !== undefined);
    if (!isReplaced || !etcdSources.includes(source)) return source;
    return { ...source, raw: { ...source.raw, alsoListen: undefined } };
  });
}

/**
 * Drops etcd's flags and environment variables if `--config-file` or `ETCD_CONFIG_FILE` is set.
 * etcd ignores them, so existing systemd units may have some that contradict the file.
 */
function withoutOverridden(
  options: Options,
  environment: Environment,
  namedBy: string | undefined,
): { options: Options; environment: Environment; warnings: readonly string[] } {
  if (namedBy === undefined) return { options, environment, warnings: [] };
  const names = [...etcdReaders.keys()];
  const [flags, variables] = [new Set(names.map(optionName)), new Set(names.map(etcdVariable))];
  const ignored = [
    ...names.filter((name) => options[optionName(name)] !== undefined).map(formatFlag),
    ...[...variables].filter((name) => Boolean(environment[name])),
  ].filter((name) => name !== namedBy);
  const warning =
    `${ignored.join(', ')} ${ignored.length === 1 ? 'has' : 'have'} no effect: as in etcd, ` +
    `the file passed to ${namedBy} replaces all other etcd settings. To combine them, pass the file to --config instead`;
  return {
    options: withoutNames(options, flags),
    environment: withoutNames(environment, variables),
    warnings: ignored.length === 0 ? [] : [warning],
  };
}

function withoutNames<Value>(
  all: Readonly<Record<string, Value>>,
  names: ReadonlySet<string>,
): Readonly<Record<string, Value>> {
  return Object.fromEntries(Object.entries(all).filter(([name]) => !names.has(name)));
}

/** @throws ConfigError if a setting is specified under both its etcd and its Lockstep name. */
function refuseDuplicates(
  given: EtcdGiven,
  own: RawConfig,
  mode: unknown,
  say: (name: string) => string,
): void {
  const duplicates = Object.entries(given).flatMap(([name, value]) => {
    const { set = {} } = etcdReaders.get(name)?.(value, mode) ?? {};
    return (
      settingKeys
        .filter((key) => set[key] !== undefined && own[key] !== undefined)
        .map(settingName)
        // etcd allows two of its own flags for one setting, such as --debug and --log-level.
        .filter((other) => !etcdReaders.has(other))
        .map((other) => `${say(name)} and ${say(other)} are the same setting; use only one of them`)
    );
  });
  if (duplicates.length > 0) throw new ConfigError(duplicates);
}

/**
 * Returns unknown `ETCD_*` environment variables, except those set by container images, or by
 * Kubernetes for a service named "etcd".
 */
function unknownVariables(environment: Environment): string[] {
  const known = new Set([...etcdReaders.keys()].map(etcdVariable));
  return Object.keys(environment)
    .filter((name) => name.startsWith('ETCD_') && !known.has(name))
    .filter(
      (name) =>
        !/^ETCD_(ROOT_PASSWORD(_FILE)?$|(.*_)?SERVICE_|(.*_)?PORT($|_)|VER$|VERSION$|UNSUPPORTED_ARCH$)/.test(
          name,
        ),
    )
    .sort();
}

/**
 * Returns a warning for each unknown `LOCKSTEP_*` variable that resembles a setting. Variables that
 * resemble none may belong to CLI commands.
 */
function misspelledVariables(environment: Environment): string[] {
  const prefix = 'LOCKSTEP_';
  const known = settingKeys.map((key) => settingVariable(key).slice(prefix.length));
  return Object.keys(environment)
    .filter((name) => name.startsWith(prefix) && !name.startsWith(defaultPrefix))
    .flatMap((name) => {
      const near = nearest(name.slice(prefix.length), known);
      const isSetting = near === undefined || name === prefix + near;
      return isSetting ? [] : [`${name} is not a known setting; did you mean ${prefix}${near}?`];
    })
    .sort();
}

/**
 * Returns the etcd flags on a parsed command line, including flags that etcd and Lockstep share.
 */
function etcdFromOptions(options: Options): EtcdGiven {
  const given: Record<string, string> = {};
  for (const name of etcdReaders.keys()) {
    const value = options[optionName(name)];
    if (value !== undefined) given[name] = String(value);
  }
  return given;
}

/** Returns the etcd flags from `ETCD_*` variables. Empty variables are ignored. */
export function etcdFromEnvironment(environment: Environment): EtcdGiven {
  const given: Record<string, string> = {};
  for (const name of etcdReaders.keys()) {
    const value = environment[etcdVariable(name)];
    if (value !== undefined && value !== '') given[name] = value;
  }
  return given;
}

export function etcdVariable(name: string): string {
  return `ETCD_${name.replaceAll('-', '_').toUpperCase()}`;
}

/** Returns a flag's key in commander's parsed options. */
function optionName(name: string): string {
  return name.replace(/-([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}

function formatFlag(name: string): string {
  return `--${name}`;
}

export interface EtcdReading {
  /** Returns the name of a flag as it appears in messages. */
  readonly say?: ((name: string) => string) | undefined;
  /** The auto-compaction mode, if it is not among the given flags. */
  readonly mode?: unknown;
}

/**
 * Translates etcd flags to settings.
 * @throws ConfigError with each unsupported flag and the reason.
 */
export function readEtcd(
  given: EtcdGiven,
  { say = formatFlag, mode = given[modeFlag] }: EtcdReading = {},
): EtcdSettings & Pick<Source, 'nameOf'> {
  const raw: { [Key in SettingKey]?: unknown } = {};
  const names = new Map<string, string>();
  const warnings: string[] = [];
  const problems: string[] = [];
  const complete = withHttpUrls(given);
  for (const [name, read] of etcdReaders) {
    const value = complete[name];
    if (value === undefined) continue;
    const { set = {}, warning, problem } = read(value.trim(), mode);
    Object.assign(raw, set);
    for (const key of Object.keys(set)) names.set(key, say(name));
    if (warning !== undefined) warnings.push(`${say(name)} ${warning}`);
    if (problem !== undefined) problems.push(`${say(name)} ${problem}`);
  }
  if (problems.length > 0) throw new ConfigError(problems);
  return { raw, warnings, nameOf: (key) => names.get(key) ?? asFlag(key) };
}

/** Merges the HTTP-only URLs into the client URLs, which serve all APIs. */
function withHttpUrls(given: EtcdGiven): EtcdGiven {
  const { 'listen-client-http-urls': http = '', 'listen-client-urls': urls } = given;
  if (http === '') return given;
  return { ...given, 'listen-client-urls': `${urls ?? 'http://127.0.0.1:2379'},${http}` };
}

/** A certificate to create if its file does not exist. */
interface SelfSigned {
  readonly port: 'client' | 'peer';
  readonly certFile: string;
  readonly keyFile: string;
  readonly years: number;
}

interface SelfSignedSettings {
  readonly certificates: readonly SelfSigned[];
  /** The settings that use the certificates. */
  readonly raw: RawConfig;
  readonly warnings: readonly string[];
}

/**
 * Returns the certificates to create. Given certificate files take precedence, and so do plaintext
 * URLs, as in etcd.
 * @param say returns the name of a flag as it appears in messages.
 * @throws ConfigError if members must verify each other, which their self-signed certificates do
 * not allow.
 */
function planSelfSigned(
  given: Readonly<Record<string, string>>,
  settings: RawConfig,
  say: (name: string) => string,
): SelfSignedSettings {
  const { dataDir = defaults.dataDir, certFile, keyFile, peerCertFile, peerKeyFile } = settings;
  const years = Math.max(1, Number(given['self-signed-cert-validity'] ?? 1));
  const planned = (port: SelfSigned['port']): SelfSigned => {
    const directory = `${String(dataDir)}/fixtures/${port}`;
    return { port, certFile: `${directory}/cert.pem`, keyFile: `${directory}/key.pem`, years };
  };
  const warnings: string[] = [];
  const isOn = (flag: string, port: SelfSigned['port']): boolean => {
    if (booleanOf(given[flag] ?? '') !== true) return false;
    const url = plaintextUrl(port, settings);
    if (url === undefined) return true;
    const secure = url.replace('http:', 'https:');
    warnings.push(
      `${say(flag)} has no effect because ${url} is a plaintext URL; to enable TLS, use ${secure}`,
    );
    return false;
  };
  const needsClient = certFile === undefined && keyFile === undefined;
  const needsPeer = peerCertFile === undefined && peerKeyFile === undefined;
  const client = needsClient && isOn('auto-tls', 'client') ? planned('client') : undefined;
  const peer = needsPeer && isOn('peer-auto-tls', 'peer') ? planned('peer') : undefined;
  if (peer !== undefined && settings.peerTrustedCaFile !== undefined) {
    throw new ConfigError([
      '--peer-auto-tls creates certificates that --peer-trusted-ca-file cannot verify; use only one of them',
    ]);
  }
  return {
    certificates: [client, peer].filter((one) => one !== undefined),
    raw: {
      certFile: client?.certFile,
      keyFile: client?.keyFile,
      peerCertFile: peer?.certFile,
      peerKeyFile: peer?.keyFile,
      peerTrustedCaFile: peer && null,
    },
    warnings,
  };
}

/**
 * Rejects an empty environment variable for the allowed peer certificate names if both ports share
 * a CA, because only that list keeps clients off the peer port.
 */
function refuseEmptyMemberNames(raw: RawConfig, environment: Environment): void {
  const keys = ['peerCertAllowedCn', 'peerCertAllowedHostname'] as const;
  const sharesCa = raw.trustedCaFile !== undefined && raw.trustedCaFile === raw.peerTrustedCaFile;
  if (!sharesCa || keys.some((key) => raw[key] !== undefined)) return;
  const empty = keys.map(settingVariable).find((name) => environment[name] === '');
  if (empty === undefined) return;
  throw new ConfigError([
    `${empty} is empty, which would let any client act as a member; set it to the names in the members' certificates`,
  ]);
}
