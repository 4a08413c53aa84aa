import type { TokenClaims, Tokens } from '../../../server/src/io-interfaces.ts';
import { FakeCredentials } from '../../support/members/fake-credentials.ts';

interface Issued {
  readonly claims: TokenClaims;
  readonly at: number;
}

/**
 * The simple tokens of an etcd cluster. A login makes a token known to all members that run at that
 * time.
 */
export class EtcdTokens {
  readonly #now: () => number;
  readonly #issued = new Map<string, Issued>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Returns the credentials of a member that starts now. It knows no earlier tokens. */
  ofNewProcess(): FakeCredentials {
    const startedAt = this.#now();
    const tokens: Tokens = {
      ttlMs: 300_000,
      issue: (claims) => {
        const token = `token${this.#issued.size + 1}.${claims.revision}`;
        this.#issued.set(token, { claims, at: this.#now() });
        return token;
      },
      read: (token) => {
        const issued = this.#issued.get(token);
        return issued !== undefined && issued.at >= startedAt ? issued.claims : undefined;
      },
    };
    return Object.assign(new FakeCredentials(), { tokens });
  }
}
