import { warn } from '@lockstep/client/internal';

/** Tracks which of a document's folders have keys, and warns when one of them becomes empty. */
export class EmptiedFolders {
  #filled: readonly string[];
  #emptied: readonly string[] = [];

  /** @param filled the folders that had keys when the cache file was saved. */
  constructor(filled: readonly string[] = []) {
    this.#filled = filled;
  }

  get filled(): readonly string[] {
    return this.#filled;
  }

  /** True if there are keys, and every folder that once had some still does. */
  get isIntact(): boolean {
    return this.#filled.length > 0 && this.#emptied.length === 0;
  }

  update(filled: readonly string[]): void {
    const isEmpty = (folder: string): boolean => !filled.includes(folder);
    const emptied = this.#filled.filter(isEmpty);
    this.#emptied = [...this.#emptied.filter(isEmpty), ...emptied];
    this.#filled = filled;
    for (const folder of emptied) {
      warn(
        `LiveDocument found no keys in "${folder}", which used to have some; if they were deleted by mistake, undo the change with lockstep revert`,
        'LOCKSTEP_FOLDER_EMPTIED',
      );
    }
  }
}
