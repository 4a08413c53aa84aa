import type { UpstreamTls } from '../config/config.ts';
import { certificatesIn, checkKeyPair, readTextOf } from '../io/tls/pem-files.ts';

/** The contents of the files for connections to the upstream cluster, in PEM format. */
export interface UpstreamPem {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** Reads and checks the files for connections to the upstream cluster. @throws Error (rejects) that names the file. */
export async function readUpstreamTls({
  certFile,
  keyFile,
  caFile,
}: UpstreamTls): Promise<UpstreamPem> {
  const ca = caFile === undefined ? undefined : await readTextOf('trusted authority', caFile);
  if (ca !== undefined && caFile !== undefined) certificatesIn(ca, caFile);
  if (certFile === undefined || keyFile === undefined) return { ca };
  const cert = await readTextOf('certificate', certFile);
  const key = await readTextOf('private key', keyFile);
  checkKeyPair(certificatesIn(cert, certFile), key, { certFile, keyFile });
  return { ca, cert, key };
}
