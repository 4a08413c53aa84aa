/** Large code that the first view does not need. build.js makes a file of its own, see `loadOnDemand`. */
export { DocumentFile, textOfFile } from '@lockstep/editing/read';
export { renderedFile } from '@lockstep/editing/write';
export { inspectElection, inspectJob } from '@lockstep/election';
export { freeLock, inspectMutex, inspectRwLock, inspectSemaphore } from '@lockstep/locks';
