import { testSize } from '../limits/sizing/steps.ts';

testSize(256, ['long keys', 'keys with a lease each']);
testSize(512);
testSize(1024);
