/** The entry in the `errors` of a member's status that says the same as `leaderId: null`. */
export const noLeaderProblem = 'no leader is known';
