import { testSize } from './sizing/steps.ts';

// The release check tests the larger sizes.
testSize(256);
