/** A document's memory on disk, from which a restarted process continues. */
export interface CacheFile {
  readonly path: string;
  /** What the file held when it was opened. Undefined if it didn't exist or is unusable. */
  readonly saved: SavedDocument | undefined;
  /**
   * What it held instead, if it was saved for other endpoints or in another directory. Blocks saving
   * while set.
   */
  readonly other: OtherContent | undefined;
  /** Makes that content the `saved` one, because it proved to be this store's. */
  acceptOther(): void;
  /** Warns that the other content is not being used, and lets `save` replace it if allowed. */
  ignoreOther(options: { readonly mayReplace: boolean }): void;
  /** Warns that the file's content is not being used. */
  ignore(cause: Error): void;
  /**
   * Replaces the file, in the background after the first time. A failed write is retried.
   * @param valid undefined if the schema rejects these keys, so that the saved document stays.
   */
  save(store: SavedKeys, valid: ValidDocument | undefined): void;
  /** Cancels the retries, and warns if the file is behind. The last changes may still be saved. */
  close(): void;
  /** Resolves once no write is in progress. */
  settled(): Promise<void>;
}

export interface OtherContent {
  readonly saved: SavedDocument;
  /** Where it was saved, as a phrase for messages. */
  readonly origin: string;
}

export interface ValidDocument {
  /** The JSON from before the schema ran. */
  readonly text: string;
  /** The folders that have keys. */
  readonly filled: readonly string[];
  /** False if it has no keys, or one of its folders has been emptied. */
  readonly isIntact: boolean;
}

export interface SavedDocument {
  /** The last valid document that no emptied folder affected, as JSON. */
  readonly document: string;
  /** The document that has been in use since a folder was emptied. */
  readonly emptied: string | undefined;
  /** The folders that had keys. */
  readonly filled: readonly string[];
  /** Undefined in a file from 1.6. */
  readonly store: SavedKeys | undefined;
}

export type SavedKey = readonly [key: string, value: string, createRevision: number];

/** What a document needs in order to notice and survive data loss. */
export interface SavedKeys {
  /** The store that held `keys`. */
  readonly clusterId: string | undefined;
  readonly historyId: string | undefined;
  /** The latest revision among `keys`. */
  readonly revision: number;
  /** The values and type metadata in the store, whether or not the schema accepts them. */
  readonly keys: readonly SavedKey[];
  /** The keys that the store had already lost. */
  readonly lost: readonly SavedKey[];
  /** The last history in which no keys were missing. */
  readonly completeHistoryId: string | undefined;
}
