/** Hosts that boot a container image with bootc, such as RHEL in image mode. */

import { hasPath, modifiedAt } from '../../system/host-files.ts';
import { osRelease } from '../../system/os-release.ts';
import { failureOf, isOnPath, runProgram } from '../../system/shell-command.ts';
import type { SourceContext } from '../reboot-sources/reboot-source.ts';
import type { BootNote } from './boot-note.ts';
import { type ImageSystem, type NextImage, rebootFlag } from './image-system.ts';

/** Exists if a reboot would discard the staged image. Before 1.12, the status doesn't say so. */
const lockedFile = '/run/ostree/staged-deployment-locked';
/** At least one of these changes whenever the deployments do. */
const deploymentFiles = [
  '/ostree/deploy',
  '/run/ostree/staged-deployment',
  '/run/composefs/staged-deployment',
  lockedFile,
  rebootFlag,
];
const statusBytesMax = 1 << 20;

/** The parts of `bootc status` that matter here. */
interface Status {
  readonly booted?: Deployment | null;
  readonly staged?: Deployment | null;
  readonly rollback?: Deployment | null;
  readonly rollbackQueued?: boolean;
}

interface Deployment {
  /** Null if the deployment isn't an unmodified container image. */
  readonly image?: { readonly version?: string | null; readonly imageDigest: string } | null;
  readonly downloadOnly?: boolean;
}

interface Images {
  /** The modification times of {@link deploymentFiles} when the status was read. */
  readonly stamp: string;
  readonly booted: string | undefined;
  readonly next: NextImage;
}

export class Bootc implements ImageSystem {
  readonly name = 'bootc';
  /** The last status. `bootc status` is slow, and waits for as long as an image is being pulled. */
  readonly #note: BootNote;

  constructor(note: BootNote) {
    this.#note = note;
  }

  /** Fedora CoreOS includes bootc, but Zincati decides which image it boots. */
  static async isUsed({ root, env }: Pick<SourceContext, 'root' | 'env'>): Promise<boolean> {
    const isImage =
      (await hasPath(root, '/run/ostree-booted')) || (await hasPath(root, '/sysroot/composefs'));
    return isImage && (await osRelease(root)).VARIANT_ID !== 'coreos' && isOnPath('bootc', env);
  }

  /** @throws Error if `bootc status` has never worked in this boot. */
  async booted(context: SourceContext): Promise<string | undefined> {
    try {
      return (await this.#images(context)).booted;
    } catch (error) {
      const last = await this.#lastImages();
      if (last === undefined) throw new Error(`bootc status: ${(error as Error).message}`);
      return last.booted;
    }
  }

  next(context: SourceContext): Promise<NextImage> {
    return this.#images(context).then(
      ({ next }) => next,
      (error: Error) => ({ kind: 'unknown', why: `bootc status: ${error.message}` }),
    );
  }

  ownsRebootFlag(text: string): boolean {
    return text.startsWith('bootc:');
  }

  async #images(context: SourceContext): Promise<Images> {
    const { root } = context;
    const stamp = String(await Promise.all(deploymentFiles.map((path) => modifiedAt(root, path))));
    const last = await this.#lastImages();
    if (last?.stamp === stamp) return last;
    const status = await readStatus(context);
    const next = nextImageIn(status, await hasPath(root, lockedFile));
    const images = { stamp, booted: versionOf(status.booted), next };
    await this.#note.write(JSON.stringify(images));
    return images;
  }

  async #lastImages(): Promise<Images | undefined> {
    try {
      return JSON.parse(await this.#note.read());
    } catch {
      return undefined;
    }
  }
}

async function readStatus(context: SourceContext): Promise<Status> {
  const words = ['bootc', 'status', '--format=json', '--format-version=1'];
  const end = await runProgram(words, { ...context, outputBytesMax: statusBytesMax });
  if (end.code !== 0) throw new Error(failureOf(end));
  // Version 1.1 first prints a line of text if it has to wait for its lock.
  const { status } = JSON.parse(end.output.slice(end.output.indexOf('{')));
  return status;
}

function nextImageIn({ staged, rollback, rollbackQueued }: Status, isLocked: boolean): NextImage {
  const isApplied = staged && !staged.downloadOnly && !isLocked;
  // A rollback is also queued after the boot loader has fallen back: it leads to the failed image.
  const next = isApplied ? staged : rollbackQueued ? rollback : undefined;
  if (!next) return { kind: 'same' };
  const version = versionOf(next);
  return version === undefined
    ? { kind: 'unnamed', why: 'the next deployment is not an unmodified container image' }
    : { kind: 'staged', version };
}

/** Images inherit the version label of their base, so only the digest tells two builds apart. */
function versionOf(deployment: Deployment | null | undefined): string | undefined {
  if (!deployment?.image) return undefined;
  const { version, imageDigest } = deployment.image;
  const digest = imageDigest.replace(/^\w+:/, '').slice(0, 12);
  return version ? `${version.replace(/[^\w.+-]+/g, '_').slice(0, 64)}-${digest}` : digest;
}
