/** The session record of a current agent, for tests that write a fleet's records themselves. */
export const connectedAgent = {
  bootId: 'boot-1',
  instance: 'run-1',
  session: 's',
  knowsNewKernel: true,
};

/** The field of a host's record that says that its checks have passed in that session. */
export const soaked = { provenIn: connectedAgent.session };
