import { type RawConfig, readYaml } from '../../src/config/config.ts';
import { mergeSources } from '../../src/config/etcd-settings.ts';

/** Returns the settings that `serve` takes from this file, without flags or environment variables. */
export async function rawFromYaml(source: string, where: string): Promise<RawConfig> {
  const { raw, etcd } = await readYaml(source, where);
  return mergeSources({}, {}, raw, { given: etcd, where }).raw;
}
