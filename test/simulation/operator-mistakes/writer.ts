import type { ByteString } from '@lockstep/client/protocol';
import { MemberStore } from '../../../server/src/member/store.ts';
import type { ServiceHost } from './service-host.ts';

const key = 'counter' as ByteString;
const put = { key, value: key, lease: '0', prevKv: true, ignoreValue: false, ignoreLease: false };

/**
 * Writes one key through every host, and checks only the responses. Without a split brain, a write
 * finds a higher version and gets a higher revision than every write acknowledged before it began.
 */
export class Writer {
  violation: string | undefined;
  /** The hosts that have acknowledged a write since this set was cleared. */
  readonly served = new Set<ServiceHost>();
  #version = 0;
  #revision = 0;

  async write(host: ServiceHost): Promise<void> {
    if (host.member === undefined) return;
    const before = { version: this.#version, revision: this.#revision };
    const reply = await new MemberStore(host.member).run('kv.put', put).catch(() => undefined);
    if (reply === undefined) return;
    const version = (reply.prevKv?.version ?? 0) + 1;
    if (version <= before.version) this.violation ??= `${host.name} serves a second store`;
    if (reply.stamp.revision <= before.revision)
      this.violation ??= `${host.name} repeats a revision`;
    this.#version = Math.max(this.#version, version);
    this.#revision = Math.max(this.#revision, reply.stamp.revision);
    this.served.add(host);
  }

  /** The operator gives up the latest writes. Revisions must still rise. */
  acceptLoss(): void {
    this.#version = 0;
  }
}
