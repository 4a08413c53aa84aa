import type { DescService } from '@bufbuild/protobuf';
import { Health } from '../../../etcd/gen/health_pb.ts';
import { ServerReflection } from '../../../etcd/gen/reflection-v1_pb.ts';
import { ServerReflection as ServerReflectionAlpha } from '../../../etcd/gen/reflection-v1alpha_pb.ts';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../../etcd/gen/rpc_pb.ts';
import { Election } from '../../../etcd/gen/v3election_pb.ts';
import { Lock } from '../../../etcd/gen/v3lock_pb.ts';
import type { Service } from '../../../service/service.ts';
import { type Handlers, type Method, methodsOf } from '../grpc/method-handlers.ts';
import { deriveHandlers } from './admin-handlers.ts';
import { authHandlers } from './auth.ts';
import { clusterHandlers, type MemberUrls } from './cluster.ts';
import { electionHandlers } from './election.ts';
import { healthHandlers } from './health.ts';
import { kvHandlers } from './kv.ts';
import { leaseHandlers } from './lease.ts';
import { lockHandlers } from './lock.ts';
import { maintenanceHandlers } from './maintenance.ts';
import { reflectionHandlers } from './reflection.ts';
import { watchHandlers } from './watch.ts';

/** Returns all methods of etcd's API and of gRPC's own services. */
export function etcdMethods(service: Service, urls: MemberUrls): readonly Method[] {
  const all: readonly DescService[] = [
    KV,
    Watch,
    Lease,
    Cluster,
    Maintenance,
    Auth,
    Lock,
    Election,
    Health,
    ServerReflection,
    ServerReflectionAlpha,
  ];
  const reflection = reflectionHandlers(all);
  const plain = deriveHandlers(service, urls);
  return [
    ...methodsOf(KV, kvHandlers(service)),
    ...methodsOf(Watch, watchHandlers(service)),
    ...methodsOf(Lease, leaseHandlers(service)),
    ...methodsOf(Cluster, { ...plain, ...clusterHandlers(service, urls) }),
    ...methodsOf(Maintenance, { ...plain, ...maintenanceHandlers(service, urls) }),
    ...methodsOf(Auth, { ...plain, ...authHandlers(service) }),
    ...methodsOf(Lock, lockHandlers(service)),
    ...methodsOf(Election, electionHandlers(service)),
    ...methodsOf(Health, healthHandlers(service, new Set(all.map(({ typeName }) => typeName)))),
    ...methodsOf(ServerReflection, reflection),
    // Reflection v1alpha reuses the v1 handlers, since only the package name differs.
    ...methodsOf(
      ServerReflectionAlpha,
      reflection as unknown as Handlers<typeof ServerReflectionAlpha>,
    ),
  ];
}
