/** Inner names that version 1.2 exported from `lockstep/server/process-output`. The mark keeps editors from suggesting them. */
export {
  /** @deprecated Not meant for applications. */ type LostLines,
  /** @deprecated Not meant for applications. */ ProcessOutput,
  /** @deprecated Not meant for applications. */ standardError,
  /** @deprecated Not meant for applications. */ standardOutput,
} from './process-output.ts';
