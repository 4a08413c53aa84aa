import { testSize } from '../limits/sizing/steps.ts';

testSize(512);
testSize(1024);
