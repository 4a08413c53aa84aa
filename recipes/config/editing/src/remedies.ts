/** A way to get past an error. The CLI and the console each offer it in their own way. */
export type Remedy =
  | { readonly kind: 'delete-others' | 'use-json' | 'upcase' | 'see-history' }
  | { readonly kind: 'permit-variable'; readonly variable: string };

/** An error whose message is its `fault`, followed by the CLI's way to apply the remedy. */
export interface RemediableError extends Error {
  readonly fault: string;
  readonly remedy: Remedy;
}

export function remediable(
  Kind: new (message: string) => Error,
  fault: string,
  remedy: Remedy,
): RemediableError {
  return Object.assign(new Kind(`${fault}; ${cliAdvice(remedy)}`), { fault, remedy });
}

export function isRemediable(error: unknown): error is RemediableError {
  return error instanceof Error && 'remedy' in error;
}

function cliAdvice(remedy: Remedy): string {
  switch (remedy.kind) {
    case 'delete-others':
      return 'delete the old one first, or import or copy with --delete';
    case 'use-json':
      return 'use --format json';
    case 'upcase':
      return '--upcase writes db/host as DB_HOST';
    case 'see-history':
      return 'list their revisions with "lockstep history KEY"';
    case 'permit-variable':
      return `if you trust everyone who can write this key, pass --permit-variable ${remedy.variable}`;
  }
}
