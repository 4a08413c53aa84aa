/**
 * The flag that starts a program as a guardian, the process that cleans up after a lock holder
 * dies. When this is its only argument, the program must call `actAfterDeath`.
 */
export const guardianArgument = '--after-death-of-holder';
