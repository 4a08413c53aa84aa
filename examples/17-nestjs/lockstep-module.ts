// A NestJS module that owns the Lockstep client, and @SingletonCron, a replacement for @Cron that
// runs each scheduled time on only one replica. It is a single file, so that you can copy it into
// any project without changing its imports.
import {
  Global,
  Inject,
  Logger,
  Module,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
  SetMetadata,
} from '@nestjs/common';
import { DiscoveryModule, DiscoveryService, MetadataScanner } from '@nestjs/core';
import { Client } from 'lockstep/client';
import { type CronJobOptions, type JobContext, PeriodicJob } from 'lockstep/election';

const singletonCronKey: unique symbol = Symbol('SingletonCron');

export interface SingletonCronOptions extends Omit<CronJobOptions, 'cron' | 'task'> {
  /** Identifies the job across replicas and releases, so it must be unique and stay the same. */
  readonly name: string;
  /** If true, this replica never runs the job, as with @Cron. */
  readonly disabled?: boolean;
}

type SingletonCronSettings = SingletonCronOptions & { readonly cron: string };

/**
 * The method receives the job's context, with `signal` and `scheduledAt`. Unlike @Cron, the
 * schedule uses UTC unless you set `timeZone`.
 */
export function SingletonCron(cron: string, options: SingletonCronOptions): MethodDecorator {
  return SetMetadata(singletonCronKey, { ...options, cron });
}

@Global()
@Module({
  imports: [DiscoveryModule],
  providers: [{ provide: Client, useFactory: (): Client => Client.fromEnv() }],
  exports: [Client],
})
export class LockstepModule implements OnApplicationBootstrap, OnModuleDestroy {
  @Inject(Client) private readonly client!: Client;
  @Inject(DiscoveryService) private readonly discovery!: DiscoveryService;
  @Inject(MetadataScanner) private readonly scanner!: MetadataScanner;
  private readonly logger = new Logger('Lockstep');

  onApplicationBootstrap(): void {
    const onError = (error: unknown, { job }: { job: string }): void =>
      this.logger.error(`job ${job}: ${error}`, error instanceof Error ? error.stack : undefined);
    // run() rejects only if the job can never work, for example without permissions. Leaving that
    // unhandled stops the process, which is better than silently running no jobs.
    for (const job of this.findJobs()) void job.run({ onError });
  }

  /** Lets running tasks finish if the app is closed without closeOnSignals, as in a test. */
  async onModuleDestroy(): Promise<void> {
    await this.client.close({ drainMs: 25_000 });
  }

  private findJobs(): PeriodicJob[] {
    const jobs: PeriodicJob[] = [];
    const wrappers = [...this.discovery.getProviders(), ...this.discovery.getControllers()];
    for (const wrapper of wrappers) {
      const { instance } = wrapper;
      if (wrapper.isAlias || typeof instance !== 'object' || instance === null) continue;
      for (const method of this.scanner.getAllMethodNames(Object.getPrototypeOf(instance))) {
        // A field can hide a method of the same name.
        if (typeof instance[method] !== 'function') continue;
        const settings: SingletonCronSettings | undefined = Reflect.getMetadata(
          singletonCronKey,
          instance[method],
        );
        if (settings === undefined || settings.disabled) continue;
        const { name, disabled: _, ...options } = settings;
        if (!wrapper.isDependencyTreeStatic())
          throw new Error(`the job ${name} can't belong to a request-scoped provider`);
        if (jobs.some((job) => job.name === name))
          throw new Error(
            `two jobs are named ${name}; is ${wrapper.name} provided by two modules?`,
          );
        const task = (context: JobContext): Promise<void> => instance[method](context);
        jobs.push(new PeriodicJob(this.client, name, { ...options, task }));
      }
    }
    return jobs;
  }
}
