import { Auth, type Client, UnauthenticatedError } from '@lockstep/client';
import { failureText } from '../page/wording.ts';

export class LoginForm {
  name = '';
  password = '';
  readonly #connect: (name: string, password: string) => Client;
  readonly #changed: () => void;
  #isBusy = false;
  #fault: string | undefined;

  constructor(connect: (name: string, password: string) => Client, changed: () => void) {
    this.#connect = connect;
    this.#changed = changed;
  }

  get isBusy(): boolean {
    return this.#isBusy;
  }

  get fault(): string | undefined {
    return this.#fault;
  }

  /** Resolves with an authenticated client, or undefined if the login failed. Never rejects. */
  async submit(): Promise<Client | undefined> {
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    this.#fault = undefined;
    this.#changed();
    const client = this.#connect(this.name, this.password);
    try {
      await new Auth(client).rolesOf(this.name);
      return client;
    } catch (error) {
      // Do not reveal whether the user or the password was wrong.
      const isRefused = error instanceof UnauthenticatedError;
      this.#fault = isRefused ? 'Wrong user or password.' : failureText(error);
      client.close({ drainMs: 0 }).catch(() => {});
      return undefined;
    } finally {
      this.password = '';
      this.#isBusy = false;
      this.#changed();
    }
  }
}
