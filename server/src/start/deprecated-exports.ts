/**
 * Internal names that version 1.2 exported from `lockstep/server`. They are marked deprecated so
 * that editors don't suggest them.
 */

export {
  /** @deprecated Not meant for applications. */ type RunningGateway,
  /** @deprecated Not meant for applications. */ runGateway,
} from './gateway.ts';
export {
  /** @deprecated Not meant for applications. */ heapBytesMax,
} from './heap-limit.ts';
export {
  /** @deprecated Not meant for applications. */ type CheckedMember,
  /** @deprecated Not meant for applications. */ checkGateway,
  /** @deprecated Not meant for applications. */ checkMember,
} from './preflight.ts';
