/** Names the version that a host runs, and the one that it would boot next. */
import { type NextVersion, unknownVersion } from '../../agent/host.ts';
import { oneLine } from '../../system/format-text.ts';
import { failureOf, firstLine, runShell } from '../../system/shell-command.ts';
import { runningKernel } from '../boot/installed-kernels.ts';
import type { HostImage } from '../images/host-image.ts';
import type { SourceContext } from '../reboot-sources/reboot-source.ts';
import type { LinuxHostOptions } from './host-options.ts';

export interface VersionFinders {
  image(context: SourceContext): Promise<HostImage | undefined>;
  nextKernel(): Promise<string | undefined>;
}

export class HostVersions {
  readonly #options: LinuxHostOptions;
  readonly #find: VersionFinders;

  constructor(options: LinuxHostOptions, find: VersionFinders) {
    this.#options = options;
    this.#find = find;
  }

  async running(context: SourceContext): Promise<string> {
    const { versionCommand } = this.#options;
    if (versionCommand !== undefined)
      return (await this.#run('version', versionCommand, context)).target ?? unknownVersion;
    return (await this.#namingImage(context))?.version ?? runningKernel(context.root);
  }

  /** Returns the names that other options would give the running version of an image-based host. */
  async aliases(context: SourceContext): Promise<readonly string[] | undefined> {
    const image = await this.#find.image(context);
    return image && [image.version, await runningKernel(context.root)];
  }

  async next(context: SourceContext): Promise<NextVersion> {
    const { targetCommand } = this.#options;
    if (targetCommand !== undefined) return this.#run('target', targetCommand, context);
    const image = await this.#namingImage(context);
    if (image !== undefined) return image.nextVersion(context);
    const target = await this.#nextKernel();
    return target === undefined ? {} : { target };
  }

  async knowsNext(context: SourceContext): Promise<boolean> {
    const { targetCommand } = this.#options;
    const means = targetCommand ?? (await this.#namingImage(context)) ?? (await this.#nextKernel());
    return means !== undefined;
  }

  /** Each of these options was written for a host that names its versions in another way. */
  async #namingImage(context: SourceContext): Promise<HostImage | undefined> {
    const { sources, versionCommand, targetCommand } = this.#options;
    const hasOwnNames = (sources ?? versionCommand ?? targetCommand) !== undefined;
    return hasOwnNames ? undefined : this.#find.image(context);
  }

  async #nextKernel(): Promise<string | undefined> {
    return this.#options.versionCommand === undefined ? this.#find.nextKernel() : undefined;
  }

  async #run(what: string, line: string, context: SourceContext): Promise<NextVersion> {
    const end = await runShell(line, context);
    const target = end.code === 0 ? firstLine(end) : undefined;
    if (target !== undefined) return { target };
    const fault = end.code === 0 ? 'it printed nothing' : failureOf(end);
    this.#options.log?.(`the ${what} command "${oneLine(line, 100)}" printed no version: ${fault}`);
    return { targetFault: fault };
  }
}
