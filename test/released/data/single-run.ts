import type {
  LocalRun,
  LocalRuns,
  RunReply,
} from '../../../recipes/reboot-coordinator/src/agent/runs/local-runs.ts';

/** Simulates one caller of `lockstep reboot run`, whose command exits once `state` says so. */
export function singleRun(id: string, stage: LocalRun['stage'] = 'waiting') {
  const state = { stage, error: undefined };
  let resolve = (_outcome: RunReply): void => {};
  let isListed = false;
  const runs: LocalRuns = {
    open: async () => {},
    list: async () => (isListed ? [{ id, label: 'deploy.sh', ...state }] : []),
    reply: async (_id, reply) => {
      if (reply.kind === 'start' && state.stage === 'waiting') state.stage = 'started';
      if (!['done', 'failed', 'rejected'].includes(reply.kind)) return;
      isListed = false;
      resolve(reply);
    },
  };
  /** Resolves with the agent's final reply. */
  const submit = (): Promise<RunReply> => {
    isListed = true;
    return new Promise((settle) => {
      resolve = settle;
    });
  };
  return { runs, state, submit };
}
