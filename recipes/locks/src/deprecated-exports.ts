/**
 * Internals that version 1.2 exported from `lockstep/locks`. The tag keeps editors from suggesting
 * them.
 */
export {
  /** @deprecated Not meant for applications. */ checkedName,
} from './queue/name.ts';
