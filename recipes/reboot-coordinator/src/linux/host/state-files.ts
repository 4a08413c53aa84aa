import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isObject } from '@lockstep/client/internal';
import type { MachineFacts } from '../../agent/host.ts';
import { readSmallFile, writeSmallFile } from '../../system/small-file.ts';
import type { LinuxHostOptions } from './host-options.ts';

const lastRebootFile = 'last-reboot.json';
/** Exists from the drain to the undrain. */
export const drainedFile = 'drained';
/** Exists from a graceful shutdown of the agent until its next registration. */
export const stoppedFile = 'stopped';
/** Exists until the undrain if the ready checks passed between the drain and an installation. */
export const readyFile = 'was-ready';

/** What an agent remembers across restarts. Without a state directory, nothing is stored. */
export class StateFiles {
  readonly #options: LinuxHostOptions;
  readonly #bootId: () => Promise<string>;

  constructor(options: LinuxHostOptions, bootId: () => Promise<string>) {
    this.#options = options;
    this.#bootId = bootId;
  }

  has(flag: string): boolean {
    const { stateDirectory } = this.#options;
    return stateDirectory !== undefined && existsSync(join(stateDirectory, flag));
  }

  /** Writes or removes a flag file, which holds the current boot ID. */
  async set(flag: string, isSet: boolean): Promise<void> {
    const { stateDirectory, dryRun, log } = this.#options;
    if (stateDirectory === undefined || dryRun) return;
    const path = join(stateDirectory, flag);
    const bootId = await this.#bootId().catch(() => '');
    // Just log a failure, because the flag only matters if the agent restarts.
    await (isSet ? writeSmallFile(path, bootId) : rm(path, { force: true })).catch((error: Error) =>
      log?.(`cannot update ${path}: ${error.message}`),
    );
  }

  async wasSetInThisBoot(flag: string): Promise<boolean> {
    return (await this.#read(flag)) === (await this.#bootId().catch(() => 'unknown'));
  }

  /**
   * Returns the slot ID and boot ID saved before the last reboot; undefined if there was none or
   * the file is corrupt.
   */
  async lastReboot(): Promise<MachineFacts['lastReboot']> {
    try {
      const found: unknown = JSON.parse((await this.#read(lastRebootFile)) ?? '');
      if (!isObject(found)) return undefined;
      const { grant, bootId } = found;
      return typeof grant === 'string' && typeof bootId === 'string'
        ? { grant, bootId }
        : undefined;
    } catch {
      return undefined;
    }
  }

  async recordReboot(slotId: string): Promise<void> {
    const { stateDirectory, log } = this.#options;
    if (stateDirectory === undefined) return;
    try {
      const text = JSON.stringify({ grant: slotId, bootId: await this.#bootId() });
      await writeSmallFile(join(stateDirectory, lastRebootFile), `${text}\n`);
    } catch (error) {
      // Just log the failure, because the file is only needed if the motherboard is replaced during
      // this reboot.
      log?.(`cannot record the last reboot in ${stateDirectory}: ${(error as Error).message}`);
    }
  }

  async #read(name: string): Promise<string | undefined> {
    const { stateDirectory } = this.#options;
    if (stateDirectory === undefined) return undefined;
    return readSmallFile(join(stateDirectory, name)).catch(() => undefined);
  }
}
