import type { MemberConfig } from '@lockstep/server/internal/config';
import { type Io, UsageError } from '../framework/index.ts';

/** Returns the settings that `serve` would have, without the other members. @throws ConfigError */
export async function singleMemberConfig(io: Io, options: object): Promise<MemberConfig> {
  if ('initialCluster' in options && options.initialCluster !== undefined) {
    throw new UsageError(
      '--config restores a single member, so it cannot be used with --initial-cluster',
    );
  }
  const { readConfig } = await import('./member-config.ts');
  const given = await readConfig(io, { ...options });
  if ('gateway' in given)
    throw new UsageError('--config describes a gateway, which has no data to restore');
  const { config } = given;
  return { ...config, initialCluster: [{ name: config.name, address: config.peerAdvertise }] };
}
