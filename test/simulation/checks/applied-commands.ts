import { assert } from '../../../server/src/core/base/assert.ts';
import type { Command } from '../../../server/src/core/commands/command.ts';
import type { ApplyResult, Machine } from '../../../server/src/core/state-machine.ts';
import type { Workload } from '../clients/workload.ts';
import type { Coverage } from './coverage.ts';

/** Checks commands and counts them in the coverage table when the first member applies them. */
export class AppliedCommands {
  readonly #workload: Workload;
  readonly #coverage: Coverage;
  readonly #reference: Machine;
  /** Members with a nospace alarm. */
  readonly #full = new Set<string>();

  constructor(workload: Workload, coverage: Coverage, reference: Machine) {
    this.#workload = workload;
    this.#coverage = coverage;
    this.#reference = reference;
  }

  applied(applied: ApplyResult, command: Command, now: number): void {
    this.#workload.leases.applied(applied, command, now, (id) => this.#reference.leases.has(id));
    if (command.type === 'archive' && applied.reply.type === 'done') {
      this.#coverage.reach('automatic compaction');
    }
    if (command.type === 'hashCheck') this.#coverage.reach('hash check started');
    if (command.type === 'hashReport') this.#coverage.reach('hash reported');
    if (command.type === 'put' && this.#full.size > 0) {
      // A repeated put returns its first answer without being applied.
      assert(applied.events.length === 0, 'a put was applied during a nospace alarm');
    }
    if (command.type === 'raiseAlarm' && command.alarm === 'nospace') {
      this.#full.add(command.memberId);
      this.#coverage.reach('nospace alarm raised');
    }
    if (command.type === 'clearAlarm') {
      if (command.memberId === '') this.#full.clear();
      this.#full.delete(command.memberId);
      this.#coverage.reach('nospace alarm cleared');
    }
  }
}
