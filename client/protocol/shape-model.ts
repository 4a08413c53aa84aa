import type { Header } from './model.ts';

/** With neither `revision` nor `time`, reads the current shape. */
export interface ShapeParams {
  /** Empty, or ends with "/". */
  readonly folder: string;
  readonly revision?: number | undefined;
  /** In seconds since 1970. */
  readonly time?: number | undefined;
}

export interface ShapeResult {
  readonly header: Header;
  /** Absent if the folder has no shape, or if it describes no key that the caller may read. */
  readonly shape?:
    | {
        readonly text: string;
        readonly modRevision: number;
        /** True if the history does not go back far enough, so this is the oldest known version. */
        readonly isLater: boolean;
      }
    | undefined;
}
