// Lets the tests of a process use gateways: node --import ./test/support/gateways/through-gateways.js
import { register } from 'node:module';

register('./through-gateways-hook.js', import.meta.url);
