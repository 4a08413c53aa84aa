/** Is loaded with the view of the fleet, or for the first order. The command gives its orders through the same class. */
export { Operator } from '@lockstep/reboot-coordinator';
