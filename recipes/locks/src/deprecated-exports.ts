/** Inner names that version 1.2 exported from `lockstep/locks`. The mark keeps editors from suggesting them. */
export {
  /** @deprecated Not meant for applications. */ checkedName,
} from './name.ts';
