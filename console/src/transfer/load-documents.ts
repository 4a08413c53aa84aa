/** @throws Error if the member that served the page does not respond. */
export function loadDocuments(): Promise<typeof import('./documents.ts')> {
  return import('./documents.ts').catch(() => {
    throw new Error(
      'the code for files could not be loaded; reload the page at a member that is up',
    );
  });
}

/** The size of the largest file that the page imports or exports. */
export const fileBytesMax = 16 * 1024 * 1024;
