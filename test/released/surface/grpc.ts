import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { ServerReflection } from '../../../server/src/etcd/gen/reflection-v1_pb.ts';
import { GrpcClient } from '../../support/etcd/grpc-client.ts';

/** Lists the gRPC methods that the reflection service of a member describes. */
export async function grpcFacts(address: string): Promise<string[]> {
  const client = new GrpcClient(address);
  try {
    const [list] = await reflect(client, [{ case: 'listServices', value: '' }]);
    if (list?.case !== 'listServicesResponse') throw new Error('the member lists no gRPC services');
    const services = list.value.service.map(({ name }) => name);
    const answers = await reflect(
      client,
      services.map((value) => ({ case: 'fileContainingSymbol', value })),
    );
    const files = answers.flatMap((answer) =>
      answer.case === 'fileDescriptorResponse' ? answer.value.fileDescriptorProto : [],
    );
    return files.flatMap((bytes) => {
      const { package: scope, service } = fromBinary(FileDescriptorProtoSchema, bytes);
      return service.flatMap(({ name, method }) => {
        const full = `${scope}.${name}`;
        return services.includes(full) ? method.map((one) => `grpc ${full}/${one.name}`) : [];
      });
    });
  } finally {
    client.close();
  }
}

type Question = { readonly case: 'listServices' | 'fileContainingSymbol'; readonly value: string };

async function reflect(client: GrpcClient, questions: readonly Question[]) {
  const call = client.open(ServerReflection.method.serverReflectionInfo, () => {});
  for (const messageRequest of questions) call.send({ messageRequest });
  call.end();
  const { answers } = await call.done;
  return answers.map(({ messageResponse }) => messageResponse);
}
