/** Runs `task` for each number below `count`, with at most `workers` of them at a time. */
export async function concurrently(
  count: number,
  workers: number,
  task: (at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await task(next++);
  };
  await Promise.all(Array.from({ length: workers }, work));
}
