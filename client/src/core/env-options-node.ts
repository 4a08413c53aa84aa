import { readFileSync } from 'node:fs';
import {
  type EnvVariables,
  endpointsIn,
  type Given,
  loginIn,
  misspelledEndpoints,
  tlsFileIn,
} from '../base/environment.ts';
import { messageOf } from '../base/error-message.ts';
import { isObject } from '../base/is-object.ts';
import type { ClientAuth } from '../connection/login.ts';
import { invalid } from '../errors/errors.ts';
import { warnOnce } from '../options/warnings.ts';
import type { ClientTls } from '../transport/transport.ts';
import type { ClientOptions } from './client-options.ts';

/** Fills in unset options from environment variables. @throws InvalidError */
export function withEnvOptions(options: ClientOptions): ClientOptions {
  if (!isObject(options)) throw invalid('Client.fromEnv() takes an options object or no arguments');
  const { env } = process;
  const given: ClientOptions = options;
  const endpoints = given.endpoints ?? endpointsIn(env)?.value;
  const misspelled = endpoints === undefined ? misspelledEndpoints(env) : undefined;
  if (misspelled?.isError) throw invalid(misspelled.text);
  if (misspelled !== undefined)
    warnOnce(
      'endpoints variable',
      `Client.fromEnv() is ${misspelled.text}`,
      'LOCKSTEP_IGNORED_OPTION',
    );
  return {
    ...given,
    endpoints,
    tls: given.tls ?? tlsIn(env),
    auth: given.auth ?? authIn(env),
  };
}

function authIn(env: EnvVariables): ClientAuth | undefined {
  const login = loginIn(env);
  if (login === undefined) return undefined;
  const { name, password } = login;
  if (name === '')
    throw invalid('LOCKSTEP_USER has an empty user name; set it to NAME or NAME:PASSWORD');
  if (password === undefined) throw invalid(`no password for user ${name}: set LOCKSTEP_PASSWORD`);
  return { name, password };
}

/** Returns a function that rereads the TLS files, because a service can outlive its certificate. */
function tlsIn(env: EnvVariables): (() => ClientTls) | undefined {
  const [ca, cert, key] = [tlsFileIn(env, 'cacert'), tlsFileIn(env, 'cert'), tlsFileIn(env, 'key')];
  if (cert && !key)
    throw invalid(`${cert.from} requires LOCKSTEP_KEY, the certificate's private key`);
  if (key && !cert) throw invalid(`${key.from} requires LOCKSTEP_CERT, the matching certificate`);
  if (!ca && !cert) return undefined;
  const readAll = (): ClientTls => ({
    ca: ca && read(ca),
    cert: cert && read(cert),
    key: key && read(key),
  });
  // Make a wrong path fail at startup rather than on the first call.
  readAll();
  return readAll;
}

function read({ value: file, from }: Given): string {
  try {
    const text = readFileSync(file, 'utf8');
    // Reject an empty file, because Node would treat it as unset and trust its default CAs.
    if (text === '') throw new Error('the file is empty');
    return text;
  } catch (error) {
    throw invalid(`cannot read ${file} (${from}): ${messageOf(error)}`);
  }
}
