import { noLease } from '../../src/core/model.ts';
import { RestoreDetector } from '../../src/gateway/restore-detector.ts';
import {
  UpstreamWatches,
  type UpstreamWatchesOptions,
} from '../../src/gateway/watch/upstream-watches.ts';
import { bytes, FakeEtcd } from './fake-etcd.ts';
import { SteppedClock } from './stepped-clock.ts';

/** The watches of a gateway to an etcd without a network. */
export class UpstreamWatchRig {
  readonly etcd = new FakeEtcd();
  readonly clock = new SteppedClock();
  readonly watches: UpstreamWatches;
  readonly history: RestoreDetector;
  /** How often the gateway has noticed that the data of the etcd was replaced. */
  replacements = 0;

  constructor(options: Partial<UpstreamWatchesOptions> = {}) {
    const replaced = (): void => {
      this.replacements++;
    };
    this.history = new RestoreDetector({ cluster: this.etcd, replaced });
    this.watches = new UpstreamWatches({
      calls: this.etcd,
      clock: this.clock,
      history: this.history,
      currentRevision: () => this.etcd.currentRevision(),
      authorize: (user) => this.etcd.authorize(user),
      ...options,
    });
  }

  put(...keys: string[]): void {
    this.etcd.write((txn) => {
      for (const key of keys) txn.put({ key: bytes(key), value: bytes('x'), lease: noLease });
    });
  }

  /** Lets time pass, in which etcd delivers past events. */
  async pass(ms = 100): Promise<void> {
    for (let left = ms; left > 0; left -= 100) {
      await this.clock.advance(Math.min(left, 100));
      this.etcd.work();
      await this.clock.settle();
    }
  }
}
