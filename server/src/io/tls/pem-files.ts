/** Reads certificates and private keys in PEM format, with errors that name the file. */

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { messageOf } from '@lockstep/client/internal/base';

const fileBytesMax = 8 * 1024 * 1024;

/** @param what names the content in errors. */
export async function readTextOf(what: string, file: string): Promise<string> {
  return (await readFileOf(what, file)).toString();
}

export async function readFileOf(what: string, file: string): Promise<Buffer> {
  try {
    const { size } = await stat(file);
    if (size > fileBytesMax)
      throw new Error(`the file is ${size} bytes; the limit is ${fileBytesMax}`);
    return await readFile(file);
  } catch (error) {
    const reason = messageOf(error);
    throw new Error(`cannot read the ${what} ${file}: ${reason}`, { cause: error });
  }
}

export function certificatesIn(pem: string, file: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g) ?? [];
  try {
    const [first, ...more] = blocks.map((block) => new X509Certificate(block));
    if (first !== undefined) return [first, ...more];
  } catch (error) {
    throw new Error(`${file} contains an invalid certificate`, { cause: error });
  }
  throw new Error(
    `${file} does not contain a certificate; expected PEM format, starting with "-----BEGIN CERTIFICATE-----"`,
  );
}

function privateKeyIn(pem: string, file: string): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch (error) {
    const isEncrypted = /ENCRYPTED/.test(pem);
    const why = isEncrypted
      ? 'is encrypted; decrypt it first'
      : 'does not contain a PEM private key';
    throw new Error(`${file} ${why}`, { cause: error });
  }
}

/** @throws Error if the key does not belong to the first certificate. */
export function checkKeyPair(
  [leaf]: readonly [X509Certificate, ...X509Certificate[]],
  key: string,
  { certFile, keyFile }: { readonly certFile: string; readonly keyFile: string },
): void {
  if (leaf.checkPrivateKey(privateKeyIn(key, keyFile))) return;
  throw new Error(`the private key in ${keyFile} does not match the certificate in ${certFile}`);
}
