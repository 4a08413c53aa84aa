/** Runs commands in driver.go, which keeps its connections between them. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { goProgram } from '../go-program.ts';
import type { Endpoint } from '../model.ts';
import { adopt } from '../processes.ts';

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
}

export interface Driver {
  /** Resolves with the milliseconds per operation. */
  run(endpoint: Endpoint, command: object): Promise<number>;
  stop(): void;
}

/** @throws Error if Go or etcd's client is missing. */
export function startDriver(): Driver {
  const packages = 'the wide benchmark needs golang-go and golang-etcd-server-dev';
  const program = goProgram('wide/driver', packages);
  if (program === undefined) throw new Error('the Go driver could not be built');
  const child = spawn(program, [], { stdio: ['pipe', 'pipe', 'ignore'] });
  adopt(child);
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    async run({ host, port, ca }, command) {
      child.stdin.write(`${JSON.stringify({ addr: `${host}:${port}`, ca, ...command })}\n`);
      const { ms, error } = JSON.parse((await answers.next()).value);
      if (error !== undefined) throw new Error(error);
      return ms;
    },
    stop: () => child.kill(),
  };
}

export function jsonPost(path: string, body: object): HttpRequest {
  return { method: 'POST', path, body: JSON.stringify(body) };
}

/** Returns the name that the driver gives a key. */
export function numberedKey(prefix: string, number: number): string {
  return prefix + String(number).padStart(8, '0');
}

/** Returns the fields that select a folder in etcd's JSON. */
export function etcdRange(folder: string): { key: string; range_end: string } {
  return { key: btoa(folder), range_end: btoa(`${folder.slice(0, -1)}0`) };
}
