import { hostname, userInfo } from 'node:os';

/** Returns the default of `--identity`. */
export function defaultIdentity(): string {
  return `${userName()}@${hostname()} pid ${process.pid}`;
}

/** Returns the author that the reboot history shows for operator requests. */
export function operatorName(user: string = userName()): string {
  return `${user}@${hostname()}`;
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.()); // A container may have no entry for the user in /etc/passwd.
  }
}
