import type { SourceContext } from '../reboot-sources/reboot-source.ts';

/** An operating system that is updated by staging a whole image for the next boot. */
export interface ImageSystem {
  /** The updater's name. */
  readonly name: string;
  /** Returns the running version; undefined if the host doesn't boot an image with a known name. */
  booted(context: SourceContext): Promise<string | undefined>;
  /** Never rejects. */
  next(context: SourceContext): Promise<NextImage>;
  /** Returns whether the updater wrote this into `/run/reboot-required`, and may have left it stale. */
  ownsRebootFlag(text: string): boolean;
  /** Makes the updater look for a version that is newer than the staged one, if it wouldn't. */
  replaceStaged?(context: SourceContext): Promise<void>;
}

export type NextImage =
  /** The next boot starts the running image again. */
  | { readonly kind: 'same' }
  | { readonly kind: 'staged'; readonly version: string }
  /** Another image is staged, but `why` explains that it has no known version. */
  | { readonly kind: 'unnamed'; readonly why: string }
  /** The updater is writing the image for the next boot. */
  | { readonly kind: 'staging'; readonly why: string }
  | { readonly kind: 'unknown'; readonly why: string };

/** Both updaters create this file when they stage an image. */
export const rebootFlag = '/run/reboot-required';
