/** The seeded random numbers of the simulator, for the tests of all packages. */
export { Random } from '../../server/src/core/base/random.ts';
