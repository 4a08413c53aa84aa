/** Loaded with the fleet view, or for the first operator request. The CLI uses the same class. */
export { Operator } from '@lockstep/reboot-coordinator';
