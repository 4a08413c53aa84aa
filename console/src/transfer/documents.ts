/** The readers and writers of files. They are large, so build.js makes a file of its own, which is loaded on demand. */
export { DocumentFile, textOfFile } from '@lockstep/editing/read';
export { renderedFile } from '@lockstep/editing/write';
