/** A clock for one task, which each pause moves on at once. */
export function virtualTime() {
  const time = {
    ms: 0,
    /** Called after each pause. */
    onPause: (): unknown => undefined,
    now: () => time.ms,
    pause: async (ms: number) => {
      time.ms += ms;
      await time.onPause();
    },
  };
  return time;
}
