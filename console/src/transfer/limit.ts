/** The size of the largest file that the page imports or exports. */
export const fileBytesMax = 16 * 1024 * 1024;
