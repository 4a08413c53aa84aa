/** The entry in a member's status `errors` that corresponds to `leaderId: null`. */
export const noLeaderProblem = 'no leader is known';
