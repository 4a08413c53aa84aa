/** A test checks that this is the version in package.json. */
export const version = '1.4.0';
