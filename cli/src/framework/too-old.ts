/** Explains the error of a member that doesn't know the methods for clients and readers. */
export async function orTooOld<Result>(call: Promise<Result>): Promise<Result> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'unknown_method'))
      throw error;
    throw new Error(
      'this endpoint runs a version before 3.0, which cannot list its clients; use an upgraded member',
    );
  }
}
