import { SimpleTokens } from '../../../server/src/io/simple-tokens.ts';
import type { Credentials, TokenClaims } from '../../../server/src/io-interfaces.ts';

/** Unencrypted passwords and tokens, with a count of comparisons. */
export class FakeCredentials implements Credentials {
  /** The compared passwords, in order. In production, each comparison computes a bcrypt hash. */
  readonly compared: string[] = [];
  #secrets = 0;
  #held: (() => void)[] | undefined;

  readonly tokens = {
    ttlMs: 300_000,
    issue: (claims: TokenClaims, secret: string) => `${JSON.stringify(claims)}|${secret}`,
    read: (token: string, secret: string): TokenClaims | undefined => {
      const [claims = '', signed] = token.split('|');
      return signed === secret ? JSON.parse(claims) : undefined;
    },
  };

  readonly tickets = new SimpleTokens(300_000);

  get checks(): number {
    return this.compared.length;
  }

  hash(password: string): Promise<string> {
    return Promise.resolve(`hash of ${password}`);
  }

  matches(password: string, hash: string): Promise<boolean> {
    this.compared.push(password);
    const answer = hash === `hash of ${password}`;
    if (this.#held === undefined) return Promise.resolve(answer);
    return new Promise((resolve) => this.#held?.push(() => resolve(answer)));
  }

  /** Delays comparisons until {@link release}. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const answer of held) answer();
  }

  generateSecret(): string {
    return `secret ${++this.#secrets}`;
  }

  fingerprint(text: string): string {
    return `fingerprint of ${text}`;
  }
}
