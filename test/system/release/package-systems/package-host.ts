/** The system that this process runs in, with two package origins and an agent's installer. */
import assert from 'node:assert/strict';
import { exec, execFileSync } from 'node:child_process';
import { promisify } from 'node:util';
import type {
  Installer,
  InstallResult,
  PendingUpdates,
} from '../../../../recipes/reboot-coordinator/src/agent/host.ts';
import { LinuxHost } from '../../../../recipes/reboot-coordinator/src/linux/host/linux-host.ts';

/** Contains a package file for each `name=version`. */
export const testFiles = '/srv/test/';
export const signal = new AbortController().signal;

/** The host takes its updates only from the first origin. */
export type Origin = 'security' | 'updates';
export type Cases<Host> = Readonly<Record<string, (host: Host) => Promise<void>>>;

export abstract class PackageHost {
  blocked: readonly string[] = [];
  #slot = 0;
  protected abstract readonly method: 'apt' | 'dnf';
  /** The files whose recent change makes the agent wait. */
  protected abstract readonly inputs: string;
  protected abstract readonly upgradeCommand: string;

  /** Replaces the contents of an origin. */
  abstract publish(origin: Origin, ...packages: string[]): void;
  /** Returns the installed versions of `lib` and `shop`. */
  abstract installed(): string[];
  abstract remove(name: string): void;
  abstract lock(name: string): void;

  /** The host, as seen by an agent that has just started. */
  get agent(): LinuxHost {
    const host = new LinuxHost({ install: this.method, stateDirectory: '/var/lib/agent' });
    host.holdBack({ versions: [], packages: this.blocked });
    return host;
  }

  get installer(): Installer {
    const { installer } = this.agent;
    assert.ok(installer);
    return installer;
  }

  run(script: string): string {
    return execFileSync('sh', ['-ec', script], { encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  until(condition: string): Promise<unknown> {
    return promisify(exec)(`until ${condition}; do sleep 0.1; done`, { timeout: 120_000 });
  }

  upgradeManually(): Promise<unknown> {
    return promisify(exec)(this.upgradeCommand);
  }

  /** Skips the wait that follows any use of the package manager. */
  settle(): void {
    this.run(`touch -c -d '1 hour ago' ${this.inputs}`);
  }

  check(installer = this.installer): Promise<PendingUpdates> {
    this.settle();
    return installer.pending(signal, true);
  }

  async pending(installer = this.installer): Promise<PendingUpdates> {
    const pending = await this.check(installer);
    assert.equal(pending.fault, undefined);
    return { ...pending, packages: pending.packages.toSorted() };
  }

  install(packages: readonly string[], until = signal): Promise<InstallResult> {
    this.#slot++;
    return this.resume(packages, until);
  }

  /** Continues the last installation, as a restarted agent does. */
  resume(packages: readonly string[], until = signal): Promise<InstallResult> {
    const facts = { id: 'a', group: 'web', grant: String(this.#slot), reason: '', packages };
    return this.installer.install(facts, until);
  }

  /** Installs what is pending. Returns the agent's list, and what the host has afterward. */
  async update(): Promise<{ listed: readonly string[]; installed: readonly string[] }> {
    const { packages } = await this.pending();
    assert.deepEqual(await this.install(packages), { isDone: true });
    return { listed: packages, installed: this.installed() };
  }
}
