import { testSize } from '../limits/sizing/steps.ts';

for (const mebibytes of [512, 1024])
  testSize(mebibytes, ['small keys', 'large values', 'keys on one lease']);
