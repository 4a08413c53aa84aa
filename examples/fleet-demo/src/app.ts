import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

export interface AppFacts {
  readonly name: string;
  readonly version: string;
  readonly bootId: string;
  /** Simulates a version that does not work on this host: the app responds to every request with an error. */
  readonly isBroken: boolean;
}

/** The proxy adds this header to each request. Health checks of the host itself do not have it. */
export const viaHeader = 'via';
export const readyPath = '/ready';

/**
 * The proxy checks the health of a host sequentially. At the second check, it has processed the first 503 and sends no
 * more requests.
 */
const notReadyAnswersMin = 2;
const drainMsMax = 15_000;
const pollMs = 25;

/**
 * The service of a host. `/ready` responds with 503 while the host is drained or the app is broken; the proxy then
 * sends no requests.
 */
export class App {
  readonly #facts: AppFacts;
  readonly #server: Server;
  #isDrained = false;
  #notReadyAnswers = 0;
  #connections = 0;
  #served = 0;

  constructor(facts: AppFacts) {
    this.#facts = facts;
    this.#server = createServer((request, response) => this.#handle(request, response));
    this.#server.on('connection', (socket) => {
      this.#connections++;
      socket.once('close', () => {
        this.#connections--;
      });
    });
  }

  /** Listens on a free port of 127.0.0.1. @returns the port. */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen(0, '127.0.0.1', () => {
        // The address of a TCP server is always an AddressInfo.
        resolve((this.#server.address() as AddressInfo).port);
      });
    });
  }

  /** The number of requests from the proxy since the start or the last drain. */
  get served(): number {
    return this.#served;
  }

  /**
   * Marks the host as not ready, and waits until the proxy has stopped sending requests and all responses are complete.
   * @returns false on a timeout.
   */
  async drain(signal: AbortSignal): Promise<boolean> {
    this.#isDrained = true;
    this.#notReadyAnswers = 0;
    const timeoutAt = performance.now() + drainMsMax;
    while (!this.#isIdle() && !signal.aborted) {
      if (performance.now() > timeoutAt) return false;
      await sleep(pollMs);
    }
    this.#served = 0;
    return true;
  }

  undrain(): void {
    this.#isDrained = false;
  }

  /** The proxy opens a connection for each request, so no request is in progress without a connection. */
  #isIdle(): boolean {
    return this.#notReadyAnswers >= notReadyAnswersMin && this.#connections === 0;
  }

  #handle({ url, headers }: IncomingMessage, response: ServerResponse): void {
    if (url === readyPath) {
      const isReady = !this.#isDrained && !this.#facts.isBroken;
      if (this.#isDrained) this.#notReadyAnswers++;
      response.writeHead(isReady ? 200 : 503).end();
      return;
    }
    const isFromProxy = headers[viaHeader] !== undefined;
    setTimeout(() => {
      const { name, version, bootId, isBroken } = this.#facts;
      if (isFromProxy && !isBroken) this.#served++;
      const body = isBroken
        ? { error: `version ${version} does not work on ${name}` }
        : { name, version, pid: process.pid, bootId };
      response
        .writeHead(isBroken ? 500 : 200, { 'content-type': 'application/json' })
        .end(`${JSON.stringify(body)}\n`);
    }, simulatedWorkMs());
  }
}

function simulatedWorkMs(): number {
  return 3 + 7 * Math.random();
}
