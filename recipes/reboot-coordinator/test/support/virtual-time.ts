/** A clock for a single task. Each pause advances it immediately. */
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
