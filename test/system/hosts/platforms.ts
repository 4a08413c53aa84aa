/** The two kinds of guests. */
import { startContainer } from './container/container.ts';
import { buildContainerImage } from './container/image.ts';
import { whyNoContainers } from './container/requirements.ts';
import type { Debian } from './debian.ts';
import type { Guest } from './guest.ts';
import type { ImagePackages } from './guest-system.ts';
import { buildDisk } from './vm/image.ts';
import { startVirtualMachine } from './vm/virtual-machine.ts';

export interface Platform {
  /** The default number of concurrent guests per core. More would run into timeouts. */
  readonly guestsPerCore: number;
  whyUnavailable(): string | undefined;
  buildImage(debian: Debian, packages: ImagePackages): Promise<string>;
  start(number: number, image: string): Promise<Guest>;
}

/** The keys are also the names of the npm scripts. */
export const platforms = {
  containers: {
    guestsPerCore: 6,
    whyUnavailable: whyNoContainers,
    buildImage: buildContainerImage,
    start: startContainer,
  },
  kernels: {
    guestsPerCore: 2,
    whyUnavailable: () => (process.getuid?.() === 0 ? undefined : 'virtual machines require root'),
    buildImage: buildDisk,
    start: startVirtualMachine,
  },
} satisfies Record<string, Platform>;

export type PlatformName = keyof typeof platforms;
