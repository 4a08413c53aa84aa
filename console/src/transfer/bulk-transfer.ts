import { AmbiguousError, type Client } from '@lockstep/client';
import { pause, systemClock } from '@lockstep/client/internal';
import {
  type Comparison,
  type Difference,
  GuardedWrite,
  isMetadataChange,
  type Plan as KeyPlan,
  planOf,
} from '@lockstep/editing';
import { formatOf } from '@lockstep/editing/formats';
import { ForgottenError } from '@lockstep/editing/moves';
import { textOfFile } from '@lockstep/editing/read';
import { failureText, isOutage } from '../page/failure-text.ts';
import { bytesText, countOf, countText } from '../page/quantities.ts';
import { maskedText } from '../values/mask-secrets.ts';
import {
  type BulkOperation,
  comparisonOf,
  type TransferChoices,
  targetOf,
  undoComparison,
} from './bulk-comparisons.ts';
import { fileBytesMax } from './export.ts';
import { checkImport, type ImportCheck } from './import-check.ts';
import { withConsoleAdvice } from './remedies.ts';

/** Values are kept in memory for only this many differences. */
const shownMax = 200;
const debounceMs = 250;
const retryMs = 1_000;

export interface Plan extends KeyPlan, Partial<ImportCheck> {
  readonly shown: readonly Difference[];
  readonly notes: readonly string[];
}

export interface TransferResult {
  readonly count: number;
  readonly verb: 'added' | 'restored' | 'deleted' | 'changed';
  readonly undo: Comparison;
}

/**
 * A copy, rename, import, deletion, restore or undo of many keys. It shows the differences first,
 * and writes only those.
 */
export class Transfer {
  readonly job: BulkOperation;
  readonly #client: Client;
  readonly #changed: () => void;
  #choices: TransferChoices;
  #plan: Plan | undefined;
  #state: 'idle' | 'comparing' | 'writing' = 'idle';
  #fault: string | undefined;
  /** The last write's error, until the user changes the input. */
  #writeFailure: { readonly text: string; readonly isAmbiguous: boolean } | undefined;
  #hasMissingHistory = false;
  #hidesText = false;
  #stop = new AbortController();

  constructor(client: Client, job: BulkOperation, changed: () => void) {
    this.job = job;
    this.#client = client;
    this.#changed = changed;
    const isDuplicate = job.kind === 'copy' && job.exact === true;
    const to = job.kind === 'undo' ? '' : isDuplicate ? `${job.from}-copy` : job.from;
    this.#choices = {
      to,
      others: undefined,
      text: '',
      format: 'json',
      time: undefined,
      isPartial: false,
    };
    this.#compare();
  }

  get choices(): TransferChoices {
    return this.#choices;
  }

  get target(): string {
    return targetOf(this.job, this.#choices);
  }

  /**
   * The changes to write. While the state is `comparing`, they still reflect the user's previous
   * input.
   */
  get plan(): Plan | undefined {
    return this.#plan;
  }

  get state(): 'idle' | 'comparing' | 'writing' {
    return this.#state;
  }

  get canWrite(): boolean {
    const { changes = [], comparison } = this.#plan ?? {};
    return this.#state === 'idle' && changes.length > 0 && !comparison?.leftovers?.length;
  }

  get fault(): string | undefined {
    return this.wasWritten ? undefined : (this.#writeFailure?.text ?? this.#fault);
  }

  /** True if a write got no response, but has left no differences. */
  get wasWritten(): boolean {
    return this.#writeFailure?.isAmbiguous === true && this.#plan?.changes.length === 0;
  }

  /** True if the history of some keys no longer reaches back to a selected restore time. */
  get hasForgotten(): boolean {
    return this.#hasMissingHistory;
  }

  /**
   * Whether the imported file's text is hidden, because it has secrets that the user hasn't
   * revealed.
   */
  get hidesText(): boolean {
    return this.#hidesText;
  }

  showText(): void {
    this.#hidesText = false;
    this.#changed();
  }

  choose(choices: Partial<TransferChoices>): void {
    if (this.#state === 'writing') return this.#changed();
    const { target } = this;
    this.#choices = { ...this.#choices, ...choices };
    // The user agreed to deleting the keys of one folder only.
    if (this.target !== target && this.#choices.others === 'delete')
      this.#choices = { ...this.#choices, others: undefined };
    this.#fault = undefined;
    this.#writeFailure = undefined;
    this.#compare(debounceMs);
  }

  /** Takes the text and the format from a file. Never rejects. */
  async open(file: File): Promise<void> {
    try {
      if (file.size > fileBytesMax) {
        throw new Error(
          `it is larger than ${bytesText(fileBytesMax)}; import it with "lockstep import FILE PREFIX"`,
        );
      }
      const text = textOfFile(new Uint8Array(await file.arrayBuffer()));
      if (text.trim() === '') throw new Error('it is empty');
      this.#hidesText = maskedText(text).secrets.length > 0;
      this.choose({ text, format: formatOf(file.name) ?? this.#choices.format });
    } catch (error) {
      this.#stop.abort();
      this.#writeFailure = undefined;
      this.#end(undefined, `Could not read ${file.name}. ${failureText(error)}`);
    }
  }

  /**
   * Writes the plan. On failure, returns undefined and shows the remaining changes. Never rejects.
   */
  async write(): Promise<TransferResult | undefined> {
    if (this.#plan === undefined || !this.canWrite) return undefined;
    const { changes, comparison } = this.#plan;
    this.#state = 'writing';
    this.#writeFailure = undefined;
    this.#changed();
    const writing = new GuardedWrite(this.#client, this.#plan);
    try {
      await writing.run();
      const count =
        changes.filter((change) => !isMetadataChange(change)).length +
        this.#plan.retyped.filter(({ keepsText }) => keepsText).length;
      const areAll = (type: string): boolean =>
        count > 0 &&
        changes.filter((one) => one.type === type && !isMetadataChange(one)).length === count;
      const added = this.job.kind === 'undo' || this.job.kind === 'revert' ? 'restored' : 'added';
      return {
        count,
        verb: areAll('delete') ? 'deleted' : areAll('add') ? added : 'changed',
        undo: undoComparison(this.#client, comparison, changes, writing.revisions),
      };
    } catch (error) {
      const count = writing.written;
      const done =
        count === 0
          ? ''
          : ` ${countText(count)} of ${countOf(changes.length, 'key')} had already been written.`;
      const text = failureText(error, 'change these keys') + done;
      this.#writeFailure = { text, isAmbiguous: error instanceof AmbiguousError };
      this.#compare();
      return undefined;
    }
  }

  close(): void {
    this.#stop.abort();
  }

  /** Recomputes the plan after a delay, and keeps trying during an outage. */
  #compare(afterMs = 0): void {
    this.#stop.abort();
    this.#stop = new AbortController();
    const { signal } = this.#stop;
    this.#state = 'comparing';
    this.#changed();
    pause(systemClock, afterMs, signal)
      .then(() => this.#newPlan(signal))
      .then(
        (plan) => signal.aborted || this.#end(plan, undefined),
        (error: unknown) => {
          if (signal.aborted) return;
          this.#hasMissingHistory ||= error instanceof ForgottenError;
          this.#end(undefined, failureText(withConsoleAdvice(error, this.job), 'read these keys'));
          if (isOutage(error)) this.#compare(retryMs);
        },
      );
  }

  #end(plan: Plan | undefined, fault: string | undefined): void {
    this.#plan = plan;
    this.#fault = fault;
    this.#state = 'idle';
    this.#changed();
  }

  async #newPlan(signal: AbortSignal): Promise<Plan | undefined> {
    signal.throwIfAborted();
    const notes = new Set<string>();
    const comparison = await comparisonOf(this.#client, this.job, this.#choices, (note) =>
      notes.add(note),
    );
    if (comparison === undefined) return undefined;
    const first: Difference[] = [];
    const byType: Record<Difference['type'], Difference[]> = { delete: [], change: [], add: [] };
    let count = 0;
    const plan = await planOf(this.#client, comparison, (difference) => {
      signal.throwIfAborted();
      count++;
      for (const list of [first, byType[difference.type]])
        if (list.length < shownMax) list.push(difference);
    });
    const check = comparison.isOfFile ? await checkImport(this.#client, plan, signal) : {};
    // If there are too many differences to show, list additions last, because they destroy no data.
    const shown = count <= shownMax ? first : Object.values(byType).flat().slice(0, shownMax);
    return { ...plan, ...check, shown, notes: [...notes] };
  }
}
