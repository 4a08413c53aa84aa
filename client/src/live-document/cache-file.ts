/** The file that keeps a document's last valid content across restarts. */
export interface CacheFile {
  /** What the file held when it was opened. Undefined if it didn't exist or is unusable. */
  readonly saved: SavedDocument | undefined;
  /** Warns that the file's content is not being used. */
  ignore(reason: string): void;
  /** Replaces the file in the background. A failure causes a warning. */
  save(text: string, filled: readonly string[]): void;
  /** Saves a document that lacks an emptied folder's keys beside the last one that had them. */
  saveEmptied(text: string): void;
  /** Resolves once no write is in progress. */
  settled(): Promise<void>;
}

export interface SavedDocument {
  /** The JSON from before the schema ran. */
  readonly document: object;
  /** The document that has been in use since a folder was emptied. */
  readonly emptied: object | undefined;
  /** The folders that had keys. */
  readonly filled: readonly string[];
}
