export { goQuoted, printable, printableText, textOf } from '@lockstep/editing/printable';
