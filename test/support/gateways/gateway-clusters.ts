/**
 * Replaces `@lockstep/server/testing`: the clients of each test cluster connect to gateways, one
 * for each member.
 */

import { UpstreamAuthentication } from '../../../server/src/gateway/authentication.ts';
import { DirectMemberClients } from '../../../server/src/gateway/direct-member-clients.ts';
import { RestoreDetector } from '../../../server/src/gateway/restore-detector.ts';
import { GatewayService } from '../../../server/src/gateway/service.ts';
import { UpstreamStore } from '../../../server/src/gateway/upstream-store.ts';
import { UpstreamWatches } from '../../../server/src/gateway/watch/upstream-watches.ts';
import { version } from '../../../server/src/version.ts';
import { checkOptions, type TestClusterOptions } from '../../../server/testing/cluster-options.ts';
import type { ServiceWrapper } from '../../../server/testing/sim-member.ts';
import { TestCluster } from '../../../server/testing/test-cluster.ts';
import { InProcessUpstream } from './in-process-upstream.ts';

export * from '../../../server/testing/index.ts';

const gateway: ServiceWrapper = (member, { clock, ...options }) => {
  const cluster = new InProcessUpstream(member);
  const watches = new UpstreamWatches({
    calls: cluster,
    clock,
    history: new RestoreDetector({ cluster, replaced: () => {} }),
    currentRevision: () => cluster.currentRevision(),
    authorize: () => cluster.authorize(),
  });
  const connections = new DirectMemberClients(cluster, undefined);
  const { memberId: id, name } = member.status();
  const store = UpstreamStore.over({ cluster, connections, watches, name, id, clock });
  const authentication = new UpstreamAuthentication({
    calls: cluster,
    isAuthEnabled: () => cluster.isAuthEnabled,
    wallMs: () => clock.wallMs(),
  });
  return new GatewayService({ store, version, authentication, ...options });
};

export async function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster(checkOptions(options), gateway);
  await cluster.start();
  return cluster;
}
