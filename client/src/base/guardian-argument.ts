/** When this is its only argument, a guardian program must call `actAfterDeath`. */
export const guardianArgument = '--after-death-of-holder';
