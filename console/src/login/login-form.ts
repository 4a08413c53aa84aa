import { Auth, type Client, UnauthenticatedError } from '@lockstep/client';
import { failureText } from '../page/failure-text.ts';
import type { Credentials } from './saved-credentials.ts';

export interface User extends Credentials {
  readonly client: Client;
}

export class LoginForm {
  name = '';
  password = '';
  readonly #connect: (credentials: Credentials) => Client;
  readonly #changed: () => void;
  #isBusy = false;
  #fault: string | undefined;

  constructor(connect: (credentials: Credentials) => Client, changed: () => void) {
    this.#connect = connect;
    this.#changed = changed;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  type(field: 'name' | 'password', text: string): void {
    this[field] = text;
    this.#fault = undefined;
    this.#changed();
  }

  /** Resolves with the user, or undefined if the login failed. Never rejects. */
  async submit(): Promise<User | undefined> {
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    this.#fault = undefined;
    this.#changed();
    const { name, password } = this;
    const client = this.#connect({ name, password });
    try {
      await new Auth(client).rolesOf(name);
      return { name, password, client };
    } catch (error) {
      // Do not reveal whether the user or the password was wrong.
      const isRefused = error instanceof UnauthenticatedError;
      this.#fault = isRefused ? 'Incorrect username or password.' : failureText(error);
      client.close({ drainMs: 0 }).catch(() => {});
      return undefined;
    } finally {
      this.password = '';
      this.#isBusy = false;
      this.#changed();
    }
  }
}
