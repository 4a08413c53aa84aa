/**
 * The lock holder's side of `releaseOnDeath`: manages the *guardian*, a helper process that revokes
 * the holder's leases if it dies.
 */
import { timerMsMax } from '../base/clock.ts';
import { backoffMs } from '../base/durations.ts';
import type { Client } from '../core/client.ts';
import { type Wire, wireOf } from '../core/client-internals.ts';
import { invalid } from '../errors/errors.ts';
import { ownProcess } from '../runtime/process-table-node.ts';
import type { Guard, GuardedLease } from '../session/guardian-types.ts';
import type { ClientTls } from '../transport/transport.ts';
import { GuardianProcess } from './guardian-process-node.ts';
import { cliProgram, embeddedProgram, type GuardianProgram } from './guardian-program-node.ts';
import type { Workload } from './instructions-node.ts';

/** A `program` does the work under its locks itself, while a `wrapper` only runs a command. */
type HolderKind = 'program' | 'wrapper';

const refreshMsFirst = 500;
const refreshMsMax = 60_000;

/** Revokes the leases of one client when this process has died. Runs while it has leases. */
export class Guardian {
  static readonly #byClient = new WeakMap<Client, Guardian>();
  readonly #client: Client;
  readonly #wire: Wire;
  readonly #process: GuardianProcess;
  readonly #leases = new Set<GuardedLease>();
  readonly #holder: HolderKind;
  #timer: NodeJS.Timeout | undefined;

  private constructor(client: Client, program: GuardianProgram, holder: HolderKind) {
    this.#client = client;
    this.#wire = wireOf(client);
    this.#process = new GuardianProcess(program);
    this.#holder = holder;
    Guardian.#byClient.set(client, this);
    void this.#process.tell({
      work: { kind: holder === 'program' ? 'children' : 'nothing' },
      group: 0,
    });
    this.#refreshLater(0);
  }

  /**
   * Starts the guardian of a process whose only work is a command. It runs until {@link dismiss}.
   * @param file see {@link cliProgram}.
   */
  static forCommand(client: Client, file: string | undefined): Guardian {
    return new Guardian(client, cliProgram(file), 'wrapper');
  }

  /** @throws InvalidError if the guardian does not start. */
  static async guard(client: Client, lease: GuardedLease): Promise<Guard> {
    const guardian =
      Guardian.#byClient.get(client) ?? Guardian.#start(client, await embeddedProgram());
    guardian.#leases.add(lease);
    try {
      await guardian.#refresh();
    } catch (error) {
      guardian.#forget(lease);
      throw error;
    }
    const forget = (): void => guardian.#forget(lease);
    const expiryMs = Math.min(lease.ttlMs + lease.handoverDelayMs, timerMsMax);
    return {
      revoked: forget,
      abandoned: () => void setTimeout(forget, expiryMs).unref(),
    };
  }

  /** Another lease may have started the client's guardian while the program was loading. */
  static #start(client: Client, program: GuardianProgram): Guardian {
    return Guardian.#byClient.get(client) ?? new Guardian(client, program, 'program');
  }

  /**
   * Resolves once the guardian knows which work must end with this process. @throws InvalidError.
   */
  async setWork(work: Workload): Promise<void> {
    const group = work.kind === 'command' ? work.pid : 0;
    assertDelivered(await this.#process.tell({ group, work, endpoints: this.#wire.endpoints }));
  }

  dismiss(): void {
    Guardian.#byClient.delete(this.#client);
    clearTimeout(this.#timer);
    this.#leases.clear();
    this.#process.dismiss();
  }

  #forget(lease: GuardedLease): void {
    if (!this.#leases.delete(lease)) return;
    if (this.#leases.size === 0 && this.#holder === 'program') this.dismiss();
    else void this.#process.tell({ leases: [...this.#leases] });
  }

  async #refresh(): Promise<void> {
    const [tls, auth] = await Promise.all([this.#wire.tls(), this.#wire.auth()]);
    const holder = (await ownProcess()) ?? null;
    const credentials = { tls: tls && tlsAsStrings(tls), auth };
    const { endpoints } = this.#wire;
    const leases = [...this.#leases];
    assertDelivered(await this.#process.tell({ holder, credentials, endpoints, leases }));
  }

  /** Refreshes periodically, because the client discovers members and its credentials rotate. */
  #refreshLater(round: number): void {
    const refresh = (): void => {
      this.#refreshLater(round + 1);
      this.#refresh().catch(() => {}); // The guardian keeps the earlier values.
    };
    this.#timer = setTimeout(refresh, backoffMs(round, refreshMsFirst, refreshMsMax)).unref();
  }
}

function assertDelivered(failure: Error | undefined): void {
  if (failure === undefined) return;
  throw invalid(
    `the helper process that releases locks after a crash is not running: ${failure.message}`,
  );
}

function tlsAsStrings({ ca, cert, key, serverName }: ClientTls): ClientTls {
  const text = (pem: ClientTls['ca']): string | undefined =>
    pem instanceof Uint8Array ? Buffer.from(pem).toString() : pem;
  return { ca: text(ca), cert: text(cert), key: text(key), serverName };
}
