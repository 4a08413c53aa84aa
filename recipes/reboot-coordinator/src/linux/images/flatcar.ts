/** Flatcar Container Linux, whose update_engine writes each new image to a spare partition. */

import { hasPath, modifiedAt, textOf } from '../../system/host-files.ts';
import { osRelease } from '../../system/os-release.ts';
import { failureOf, isOnPath, runProgram } from '../../system/shell-command.ts';
import type { SourceContext } from '../reboot-sources/reboot-source.ts';
import type { BootNote } from './boot-note.ts';
import { type ImageSystem, type NextImage, rebootFlag } from './image-system.ts';

const client = 'update_engine_client';
/** If update_engine isn't running, its client would retry for 30 seconds. */
const clientMsMax = 8_000;
/** Exists while update_engine's status is `UPDATED_NEED_REBOOT`. */
const completedFile = '/run/update_engine_autoupdate_completed';
const responseFile = '/var/lib/update_engine/prefs/full-response';
/** Each attempt to replace an image downloads the newest one, even if that is the same. */
const replaceAfterMs = 12 * 3_600_000;

export class Flatcar implements ImageSystem {
  readonly name = 'update_engine';
  /** The version that was last seen staged. */
  readonly #staged: BootNote;

  constructor(note: BootNote) {
    this.#staged = note;
  }

  static async isUsed({ root, env }: Pick<SourceContext, 'root' | 'env'>): Promise<boolean> {
    return (await osRelease(root)).ID === 'flatcar' && isOnPath(client, env);
  }

  async booted({ root }: SourceContext): Promise<string | undefined> {
    return (await osRelease(root)).VERSION || undefined;
  }

  async next(context: SourceContext): Promise<NextImage> {
    const { root } = context;
    const isCompleted = await hasPath(root, completedFile);
    if (!isCompleted && !(await hasPath(root, rebootFlag))) {
      await this.#staged.write('');
      return { kind: 'same' };
    }
    const { operation, version } = await readStatus(context);
    if (operation === 'UPDATED_NEED_REBOOT' || (operation === undefined && isCompleted)) {
      // A restarted update_engine no longer knows which version it has staged.
      const staged = version ?? (await offeredVersion(root));
      if (staged !== undefined) await this.#staged.write(staged);
      const last = await this.#staged.read();
      return last === ''
        ? { kind: 'unnamed', why: forgottenText }
        : { kind: 'staged', version: last };
    }
    if (operation !== undefined && operation !== 'IDLE')
      return { kind: 'staging', why: 'update_engine is fetching an image' };
    // After `-reset_status`, the spare partition still boots next, but a failed download may have
    // overwritten it.
    const wasReset = (await this.#staged.read()) !== '';
    return wasReset ? { kind: 'staging', why: resetText } : { kind: 'same' };
  }

  /** The file is empty, whether update_engine or a sysext update has created it. */
  ownsRebootFlag(): boolean {
    return false;
  }

  /** update_engine checks for no further updates while it is waiting for a reboot. */
  async replaceStaged(context: SourceContext): Promise<void> {
    const stagedAt = await modifiedAt(context.root, completedFile);
    if (stagedAt === undefined || Date.now() < stagedAt + replaceAfterMs) return;
    for (const command of ['-reset_status', '-check_for_update']) {
      const end = await runProgram([client, command], { ...context, timeoutMs: clientMsMax });
      if (end.code !== 0) throw new Error(`${client} ${command}: ${failureOf(end)}`);
    }
  }
}

const forgottenText = `update_engine doesn't say which version it has staged; run "${client} -reset_status && ${client} -update"`;
const resetText = `update_engine was reset and has not staged an image since; run "${client} -update", or if the release was withdrawn, "cgpt prioritize $(rootdev -s /usr) && rm ${rebootFlag}"`;

interface Status {
  /** Undefined if update_engine didn't answer. The client may exit with 0 all the same. */
  readonly operation: string | undefined;
  readonly version: string | undefined;
}

async function readStatus(context: SourceContext): Promise<Status> {
  const { output } = await runProgram([client, '-status'], { ...context, timeoutMs: clientMsMax });
  const [, operation] = /^CURRENT_OP=UPDATE_STATUS_(\w+)$/m.exec(output) ?? [];
  const [, version] = /^NEW_VERSION=(?![0.]+$)(\d[\w.+-]*)$/m.exec(output) ?? [];
  return { operation, version };
}

/** Returns the version in the update server's last response. */
async function offeredVersion(root: string): Promise<string | undefined> {
  return /<manifest\b[^>]*\sversion="([\w.+-]+)"/.exec(await textOf(root, responseFile))?.[1];
}
