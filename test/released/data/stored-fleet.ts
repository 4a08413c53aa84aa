import type { Host, HostState, Operator } from '@lockstep/reboot-coordinator';

export async function inState(operator: Operator, id: string, state: HostState): Promise<void> {
  for await (const { hosts } of operator.observe({ signal: new AbortController().signal })) {
    if (hosts.some((host) => host.id === id && host.state === state)) return;
  }
}

export const done = { isDone: true } as const;

/** A host after the reboot for which the stored slot was granted. */
export const rebooted: Host = {
  bootId: async () => 'boot-2',
  version: async () => 'v2',
  needsReboot: async () => ({ needed: 'no' }),
  drain: async () => done,
  undrain: async () => done,
  check: async () => ({ isGreen: true }),
  reboot: async () => done,
};
