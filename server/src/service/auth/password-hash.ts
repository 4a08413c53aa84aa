import { limits, RequestError } from '@lockstep/client/internal/protocol';

/** The bcrypt cost of passwords hashed here, and the minimum for hashes from other systems. */
const costMin = 10;
/**
 * The highest bcrypt cost accepted. Even at this cost, a check takes two seconds and delays others.
 */
const costMax = 14;

/**
 * Rejects a password that bcrypt would silently truncate.
 * @throws RequestError `invalid_params`.
 */
export function checkPasswordLength(password: string): void {
  const bytes = new TextEncoder().encode(password).length;
  if (bytes <= limits.passwordBytesMax) return;
  throw new RequestError(
    'invalid_params',
    `the password is ${bytes} bytes long, but bcrypt uses only the first ${limits.passwordBytesMax}; choose a shorter one`,
  );
}

/**
 * Validates a bcrypt hash that was made by another system.
 * @throws RequestError `invalid_params`.
 */
export function validateHash(hash: string): string {
  const [, digits] = /^\$2[aby]\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(hash) ?? [];
  if (digits === undefined) {
    throw new RequestError(
      'invalid_params',
      'passwordHash is not a bcrypt hash; expected 60 characters starting with "$2b$10$" or similar',
    );
  }
  const cost = Number(digits);
  if (cost < costMin || cost > costMax) {
    throw new RequestError(
      'invalid_params',
      `passwordHash has a bcrypt cost of ${cost}, but the cost must be between ${costMin} and ${costMax} (${cost < costMin ? 'a lower cost is too easy to crack' : 'a higher cost makes logins too slow'})`,
    );
  }
  return hash;
}
