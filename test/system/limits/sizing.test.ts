import { testSize } from './sizing/steps.ts';

// The release check tests the larger sizes, and the other kinds of content.
testSize(256);
