import { DocumentError } from '@lockstep/config/internal';

/** A parse error whose message may quote part of a value, such as a password that starts with "*". */
export class QuotingError extends DocumentError {
  /** A less detailed message that is safe to log. */
  readonly withoutQuote: string;

  constructor(line: number, why: string, safeWhy: string) {
    super(`line ${line}: ${why}`);
    this.withoutQuote = `line ${line} cannot be stored: ${safeWhy}`;
  }
}
