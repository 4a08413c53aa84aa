import { faultKinds, type SimPlan } from '../plan.ts';

export interface Shrunk {
  readonly plan: SimPlan;
  /** The number of runs. */
  readonly tries: number;
}

/** The maximum number of runs to shrink one plan. */
export const triesMax = 60;
/** The shortest reduction of the fault phase. */
const faultPhaseStepMs = 250;

/**
 * Shrinks the plan of a failing run: fewer kinds of faults, fewer clients, a shorter fault phase.
 * Each smaller plan is a different run, so it is kept only if it violates the same rule.
 */
export async function shrink(
  start: SimPlan,
  failsTheSame: (plan: SimPlan) => Promise<boolean>,
  most: number = triesMax,
): Promise<Shrunk> {
  let plan = start;
  let tries = 0;
  const accept = async (changes: Partial<SimPlan>): Promise<boolean> => {
    if (tries >= most) return false;
    tries++;
    const candidate = { ...plan, ...changes };
    if (!(await failsTheSame(candidate))) return false;
    plan = candidate;
    return true;
  };
  let before: SimPlan;
  do {
    before = plan;
    for (const fault of faultKinds) {
      if (!plan.without.includes(fault))
        await accept({ without: sorted([...plan.without, fault]) });
    }
    for (let clients = 1; clients < plan.clients; clients++) {
      if (await accept({ clients })) break;
    }
    let passes = 0;
    while (plan.faultPhaseMs - passes > faultPhaseStepMs) {
      const faultPhaseMs = Math.floor((passes + plan.faultPhaseMs) / 2);
      if (!(await accept({ faultPhaseMs }))) passes = faultPhaseMs;
    }
  } while (plan !== before && tries < most);
  return { plan, tries };
}

function sorted(without: SimPlan['without']): SimPlan['without'] {
  return faultKinds.filter((fault) => without.includes(fault));
}
