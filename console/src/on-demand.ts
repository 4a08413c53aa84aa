/** Large code that the first view does not need. build.js makes a file of its own, see `loadOnDemand`. */

export { copyComparison } from '@lockstep/editing/moves';
export { DocumentFile, textOfFile } from '@lockstep/editing/read';
export { readFolder, renderedFile } from '@lockstep/editing/write';
export { inspectElection, inspectJob } from '@lockstep/election';
export { freeLock, inspectMutex, inspectRwLock, inspectSemaphore } from '@lockstep/locks';
