export { skipTime } from '../../../server/testing/skip-wall-clock.ts';
