/** A folder of keys as an object that follows every change, for Node and browsers. */
export { type DocumentOptions, LiveDocument } from './live-document/live-document.ts';
