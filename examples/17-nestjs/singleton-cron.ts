// A replacement for NestJS's @Cron that runs each scheduled time on only one replica.
import { SetMetadata } from '@nestjs/common';
import type { CronJobOptions } from 'lockstep/election';

export const singletonCronKey: unique symbol = Symbol('SingletonCron');

export interface SingletonCronOptions extends Omit<CronJobOptions, 'cron' | 'task'> {
  /** Identifies the job across replicas and releases, so it must be unique and stay the same. */
  readonly name: string;
}

export type SingletonCronSettings = SingletonCronOptions & { readonly cron: string };

/**
 * The method receives the job's context, with `signal` and `scheduledAt`. Unlike @Cron, the
 * schedule uses UTC unless you set `timeZone`.
 */
export function SingletonCron(cron: string, options: SingletonCronOptions): MethodDecorator {
  return SetMetadata(singletonCronKey, { ...options, cron });
}
