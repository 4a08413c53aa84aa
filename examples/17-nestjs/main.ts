// A NestJS service whose scheduled method runs on one replica. Copy lockstep-module.ts into your
// project. To try it, start this in two shells:
//
//   npx tsx --tsconfig examples/17-nestjs/tsconfig.json examples/17-nestjs/main.ts
import { setTimeout as work } from 'node:timers/promises';
import { Inject, Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Client, closeOnSignals } from 'lockstep/client';
import type { JobContext } from 'lockstep/election';
import { Mutex } from 'lockstep/locks';
import { LockstepModule, SingletonCron } from './lockstep-module.ts';

const { REPLICA = `replica ${process.pid}` } = process.env;

@Injectable()
class Reports {
  @Inject(Client) private readonly client!: Client;

  @SingletonCron('0/1 * * * * *', { name: 'report', identity: REPLICA })
  async send({ scheduledAt }: JobContext): Promise<void> {
    await new Mutex(this.client, 'ledger').run(async () => {
      console.log(`${REPLICA}: starting report ${scheduledAt.toISOString()}`);
      await work(300);
      console.log(`${REPLICA}: finished report ${scheduledAt.toISOString()}`);
    });
  }
}

@Module({ imports: [LockstepModule], providers: [Reports] })
class AppModule {}

const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error', 'warn'] });
// Finish running tasks before app.close() shuts down the providers that they use.
closeOnSignals(app.get(Client), { after: () => app.close() });
console.log(`${REPLICA}: ready`);
