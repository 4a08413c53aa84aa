/**
 * The environment variables that tell the CLI and `Client.fromEnv` how to reach a cluster. Empty
 * ones count as unset.
 */

export type EnvVariables = Readonly<Record<string, string | undefined>>;

export interface Given {
  readonly value: string;
  /** The name of the environment variable or option that supplied the value. */
  readonly from: string;
}

export type TlsFileName = 'cacert' | 'cert' | 'key';

export function inDns(domain: string, clusterName: string | undefined): string {
  return `srv://${domain}${clusterName ? `/${clusterName}` : ''}`;
}

/** Reads the endpoints from LOCKSTEP_ENDPOINTS, falling back to the SRV discovery domain. */
export function endpointsIn(
  env: EnvVariables,
  clusterName = env.LOCKSTEP_DISCOVERY_SRV_NAME,
): Given | undefined {
  const domain = firstSet(env, ['LOCKSTEP_DISCOVERY_SRV']);
  return (
    firstSet(env, ['LOCKSTEP_ENDPOINTS']) ??
    (domain && { ...domain, value: inDns(domain.value, clusterName) })
  );
}

/**
 * Returns the problem if a common misspelling of LOCKSTEP_ENDPOINTS is set. Call it only when
 * falling back to the default endpoint, because a program may read such a variable itself.
 */
export function misspelledEndpoints(
  env: EnvVariables,
): { readonly text: string; readonly isError: boolean } | undefined {
  const given = firstSet(env, ['LOCKSTEP_ENDPOINT', 'LOCKSTEP_URL']);
  if (given === undefined) return undefined;
  const namesDefault = /^(http:\/\/)?(127\.0\.0\.1|localhost)(:2379)?\/?$/.test(given.value);
  // LOCKSTEP_URL may be meant for something else, such as a link to the console.
  const isError = given.from === 'LOCKSTEP_ENDPOINT' && !namesDefault;
  const problem = isError
    ? `${given.from} is not a setting, so the default endpoint would be used`
    : `ignoring ${given.from} and using the default endpoint`;
  return { text: `${problem}; set LOCKSTEP_ENDPOINTS instead`, isError };
}

/** Returns the path of a TLS file. LOCKSTEP_ variables take precedence over ETCDCTL_ variables. */
export function tlsFileIn(env: EnvVariables, name: TlsFileName): Given | undefined {
  const upper = name.toUpperCase();
  if (name !== 'key') return firstSet(env, [`LOCKSTEP_${upper}`, `ETCDCTL_${upper}`]);
  // Ignore LOCKSTEP_KEY in a command run by `lockstep watch`, where it holds the event's key.
  const own = env.LOCKSTEP_KEY === env.LOCKSTEP_EVENT_KEY ? [] : ['LOCKSTEP_KEY'];
  return firstSet(env, [...own, 'LOCKSTEP_TLS_KEY', 'ETCDCTL_KEY']);
}

/** Returns the user name and password, if a user is set. @param user NAME or NAME:PASSWORD. */
export function loginIn(
  env: EnvVariables,
  user = env.LOCKSTEP_USER || undefined,
): { readonly name: string; readonly password: string | undefined } | undefined {
  if (user === undefined) return undefined;
  const colon = user.indexOf(':');
  if (colon < 0) return { name: user, password: env.LOCKSTEP_PASSWORD || undefined };
  return { name: user.slice(0, colon), password: user.slice(colon + 1) };
}

function firstSet(env: EnvVariables, names: readonly string[]): Given | undefined {
  const from = names.find((name) => env[name]);
  return from === undefined ? undefined : { value: env[from] ?? '', from };
}
