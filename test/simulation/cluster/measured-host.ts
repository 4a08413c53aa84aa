import { type Apis, startApis } from '../../../server/src/api/connections/start-apis.ts';
import { assert } from '../../../server/src/core/base/assert.ts';
import { MemberStore } from '../../../server/src/member/store.ts';
import { MemberService } from '../../../server/src/service/member-service.ts';
import { type Page, scrape } from '../../support/members/measured-member.ts';
import type { SimCluster } from './sim-cluster.ts';
import type { SimHost } from './sim-host.ts';

const stepMs = 100;
const timeoutMs = 60_000;

/** A simulated member with its real APIs. The simulated clock does not advance during requests. */
export class MeasuredHost {
  readonly cluster: SimCluster;
  readonly host: SimHost;
  readonly #doors: Apis;

  private constructor(cluster: SimCluster, host: SimHost, doors: Apis) {
    this.cluster = cluster;
    this.host = host;
    this.#doors = doors;
  }

  static async open(cluster: SimCluster, host: SimHost): Promise<MeasuredHost> {
    const { member } = host;
    assert(member !== undefined, `${host.name} does not run`);
    const service = new MemberService({ store: new MemberStore(member), version: '0' });
    const doors = await startApis({ service, listen: '127.0.0.1:0' });
    return new MeasuredHost(cluster, host, doors);
  }

  scrape(): Promise<Page> {
    return scrape(this.#doors.address);
  }

  /** Advances the clock until the condition holds. @throws Error after a timeout. */
  async until(holds: (page: Page) => boolean, what: string): Promise<Page> {
    for (let passedMs = 0; passedMs < timeoutMs; passedMs += stepMs) {
      const page = await this.scrape();
      if (holds(page)) return page;
      this.cluster.time.advance(stepMs);
    }
    throw new Error(`never happened: ${what}`);
  }

  close(): Promise<void> {
    return this.#doors.stop();
  }
}
