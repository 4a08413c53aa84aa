import { readFile } from 'node:fs/promises';
import { messageOf } from '@lockstep/client/internal/base';
import type { FileSettings, GatewayConfig, MemberConfig } from '@lockstep/server/internal/config';
import type { MergedSettings } from '@lockstep/server/internal/etcd-settings';
import { type Io, UsageError } from '../framework/index.ts';

/** One option for each setting of a member, `config` for the YAML file, and `check`. */
export type MemberOptions = Readonly<
  Record<string, string | readonly string[] | boolean | undefined>
>;

export interface LoadedMemberConfig extends Pick<MergedSettings, 'selfSigned'> {
  readonly config: MemberConfig;
  readonly configFile: string | undefined;
  readonly warnings: readonly string[];
}

export interface LoadedGatewayConfig {
  readonly gateway: GatewayConfig;
  readonly warnings: readonly string[];
}

/**
 * Merges the settings from the command line, environment variables and configuration file. Returns
 * a gateway's configuration if an upstream is set, and otherwise a member's.
 * @throws ConfigError
 */
export async function readConfig(
  io: Io,
  options: MemberOptions,
): Promise<LoadedMemberConfig | LoadedGatewayConfig> {
  const { resolveConfig } = await import('@lockstep/server/internal/config');
  const { mergeSources } = await import('@lockstep/server/internal/etcd-settings');
  const { config: _, configFile: __, ...flags } = options;
  const [name = '', path] = configFileOf(options, io.env);
  const { raw: written, etcd: given } =
    path === undefined ? { raw: {}, etcd: {} } : await readSettings(name, path);
  const isEtcdFile = name === '--config-file' || name === 'ETCD_CONFIG_FILE';
  const merged = mergeSources(flags, io.env, written, {
    given,
    where: path,
    namedBy: isEtcdFile ? name : undefined,
  });
  const { raw, nameOf, selfSigned } = merged;
  const hasNoSettings = path !== undefined && Object.keys({ ...written, ...given }).length === 0;
  const warnings = hasNoSettings
    ? [
        ...merged.warnings,
        `${path} contains no settings, so defaults apply to everything not set elsewhere`,
      ]
    : merged.warnings;
  if (raw.upstream !== undefined) return gatewayOf(merged, io.env);
  const { heapBytesMax } = await import('@lockstep/server/internal/start');
  const rootPassword = await rootPasswordOf(io.env);
  const config = resolveConfig(raw, heapBytesMax(), nameOf, rootPassword);
  return {
    config,
    configFile: path,
    selfSigned,
    warnings: [
      ...warnings,
      ...config.warnings,
      ...(io.env.ETCD_ROOT_PASSWORD === '' && rootPassword === undefined
        ? ['ETCD_ROOT_PASSWORD is empty, so it does not enable authentication']
        : []),
    ],
  };
}

async function gatewayOf(merged: MergedSettings, env: Io['env']): Promise<LoadedGatewayConfig> {
  const { ConfigError, resolveGatewayConfig } = await import('@lockstep/server/internal/config');
  const { raw, selfSigned } = merged;
  if (selfSigned.some(({ port }) => port === 'client')) {
    const problem =
      '--auto-tls needs a data directory for its certificates, and a gateway has none: use --cert-file and --key-file instead';
    throw new ConfigError([problem]);
  }
  const gateway = resolveGatewayConfig(raw, merged);
  const passwords = ['ETCD_ROOT_PASSWORD', 'ETCD_ROOT_PASSWORD_FILE'].filter((name) => env[name]);
  const ignored = passwords.map(
    (name) => `${name} has no effect on a gateway: users are managed by the upstream cluster`,
  );
  return { gateway, warnings: [...merged.warnings, ...gateway.warnings, ...ignored] };
}

/** Returns the flag or variable that names the configuration file, and its path. */
function configFileOf(
  { config, configFile }: MemberOptions,
  { LOCKSTEP_CONFIG, ETCD_CONFIG_FILE }: Io['env'],
): readonly [name: string, path: string] | [] {
  if (config === '') throw new UsageError('--config is empty; it must be a file path');
  if (config && configFile)
    throw new UsageError('--config and --config-file cannot be used together');
  if (config) return ['--config', String(config)];
  if (configFile) return ['--config-file', String(configFile)];
  if (LOCKSTEP_CONFIG) return ['LOCKSTEP_CONFIG', LOCKSTEP_CONFIG];
  return ETCD_CONFIG_FILE ? ['ETCD_CONFIG_FILE', ETCD_CONFIG_FILE] : [];
}

/**
 * Returns the password from the environment variable that common etcd images use, or from the file
 * that it names.
 */
async function rootPasswordOf({
  ETCD_ROOT_PASSWORD: password,
  ETCD_ROOT_PASSWORD_FILE: file,
}: Io['env']): Promise<string | undefined> {
  if (password) return password;
  if (!file) return undefined;
  const text = (await readRequiredFile('the root password file', file)).toString();
  const [line = ''] = text.split(/\r?\n/);
  if (line === '') throw new Error(`${file} (ETCD_ROOT_PASSWORD_FILE) contains no password`);
  return line;
}

/**
 * Reads the YAML configuration. Rejects an empty file, because the defaults could start a new
 * cluster without TLS.
 */
async function readSettings(name: string, path: string): Promise<FileSettings> {
  const { ConfigError, readYaml } = await import('@lockstep/server/internal/config');
  const bytes = await readRequiredFile('the configuration file', path);
  if (bytes.toString().trim() === '') {
    throw new ConfigError(
      [`the file is empty: add your settings, or omit ${name} to use the defaults`],
      path,
    );
  }
  return readYaml(bytes, path);
}

async function readRequiredFile(what: string, path: string): Promise<Buffer> {
  try {
    return await readFile(path);
  } catch (error) {
    const reason = messageOf(error);
    throw new Error(`cannot read ${what} ${path}: ${reason}`, { cause: error });
  }
}
