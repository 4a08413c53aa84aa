import { parseCheck } from '../checks/health-checks.ts';
import { PolicyError } from '../policy/policy-error.ts';

/**
 * Returns where a service listens. @throws PolicyError unless the string is an HTTP, HTTPS or TCP
 * check.
 */
export function servedAddress(text: string): { readonly host: string; readonly port: number } {
  const check = /^(https?:\/\/|tcp:)/.test(text) ? parseCheck(text) : undefined;
  if (check?.kind === 'tcp') return check;
  if (check === undefined)
    throw new PolicyError(
      `"${text}" must be a URL such as http://127.0.0.1:8080/health, or tcp:HOST:PORT`,
    );
  const { hostname, port, protocol } = new URL(text);
  return { host: hostname, port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}
