/**
 * Internal names that version 1.2 exported from `lockstep/server/process-output`. They are marked
 * deprecated so that editors don't suggest them.
 */
export {
  /** @deprecated Not meant for applications. */ type LostLines,
  /** @deprecated Not meant for applications. */ ProcessOutput,
  /** @deprecated Not meant for applications. */ standardError,
  /** @deprecated Not meant for applications. */ standardOutput,
} from './process-output.ts';
