/** The Lockstep version. A test checks that it matches package.json. */
export const version = '1.8.0';
