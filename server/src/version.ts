/** The Lockstep version. A test checks that it matches package.json. */
export const version = '2.0.0';
