/** Connects an image-based system to the agent, which sees only versions and a need to reboot. */
import type { Need, NextVersion, Obstacle } from '../../agent/host.ts';
import { textOf } from '../../system/host-files.ts';
import { debianSource, suseSource } from '../reboot-sources/builtin-reboot-sources.ts';
import type { Source, SourceContext } from '../reboot-sources/reboot-source.ts';
import { BootNote } from './boot-note.ts';
import { Bootc } from './bootc.ts';
import { Flatcar } from './flatcar.ts';
import { type ImageSystem, rebootFlag } from './image-system.ts';

export class HostImage {
  /** The running image's version. */
  readonly version: string;
  /** These replace the default sources. */
  readonly sources: readonly Source[];
  readonly #system: ImageSystem;

  /**
   * Returns undefined unless the host has booted a Flatcar or bootc image.
   * @param onFault is called if the updater can't tell which image has booted.
   */
  static async find(
    context: SourceContext,
    isDryRun = false,
    onFault: (why: string) => void = () => {},
  ): Promise<HostImage | undefined> {
    for (const System of [Flatcar, Bootc]) {
      if (!(await System.isUsed(context))) continue;
      const system = new System(new BootNote(context.root, isDryRun));
      const version = await system
        .booted(context)
        .catch((error: Error) => void onFault(error.message));
      if (version !== undefined) return new HostImage(system, version);
    }
    return undefined;
  }

  private constructor(system: ImageSystem, version: string) {
    this.#system = system;
    this.version = version;
    const ask = (context: SourceContext): Promise<Need> => this.#need(context);
    this.sources = [{ name: system.name, files: [rebootFlag], ask }, suseSource];
  }

  async nextVersion(context: SourceContext): Promise<NextVersion> {
    const next = await this.#system.next(context);
    if ('why' in next) return { targetFault: next.why };
    return { target: next.kind === 'staged' ? next.version : this.version };
  }

  async obstacle(context: SourceContext): Promise<Obstacle | undefined> {
    const next = await this.#system.next(context);
    return next.kind === 'staging' ? { cause: 'installing', why: next.why } : undefined;
  }

  /**
   * Lets a newer image arrive if the staged one is among these versions.
   * @throws Error if the updater fails.
   */
  async replaceIfStaged(versions: readonly string[], context: SourceContext): Promise<void> {
    if (versions.length === 0) return;
    const next = await this.#system.next(context);
    if (next.kind === 'staged' && versions.includes(next.version))
      await this.#system.replaceStaged?.(context);
  }

  async #need(context: SourceContext): Promise<Need> {
    const next = await this.#system.next(context);
    switch (next.kind) {
      case 'staged':
        return { needed: 'yes', reason: `the image ${next.version} is staged` };
      case 'unnamed':
        return { needed: 'yes', reason: 'a new image is staged' };
      case 'same':
        return this.#system.ownsRebootFlag(await textOf(context.root, rebootFlag))
          ? { needed: 'no' }
          : debianSource.ask(context);
      default:
        return { needed: 'unknown', why: next.why };
    }
  }
}
