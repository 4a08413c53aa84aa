/**
 * The configuration of a member or a gateway. A setting can come from a flag, a `LOCKSTEP_*`
 * variable or a YAML file (`sources.ts`) and has the same name in each (`settings.ts`).
 * {@link resolveConfig} and {@link resolveGatewayConfig} validate all settings together, and return
 * the configuration or throw an error with all problems.
 */
export { ConfigError } from './config-error.ts';
export {
  type GatewayConfig,
  resolveGatewayConfig,
  type UpstreamTls,
} from './gateway-config.ts';
export { type MemberConfig, resolveConfig } from './member.ts';
export { type ClusterEntry, splitAddress } from './setting-kinds.ts';
export {
  type AutoCompactionMode,
  defaults,
  type InitialClusterState,
  type LogLevel,
  logLevels,
  type RawConfig,
  type SettingKey,
  type Settings,
  type SettingWording,
  settingKeys,
  settingName,
  settingVariable,
} from './settings.ts';
export {
  mergeRaw,
  rawFromEnvironment,
  rawFromOptions,
  rawFromSettings,
} from './sources.ts';
export { type FileSettings, readYaml } from './yaml-file.ts';
