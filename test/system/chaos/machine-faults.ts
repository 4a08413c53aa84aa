import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../support/processes/processes.ts';
import type { Server } from '../../support/processes/server.ts';
import type { ChaosFault } from './chaos-cluster.ts';

const attachWithinMs = 5_000;
/** In addition to the duration of the fault. */
const noticeWithinMs = 8_000;
const stopWithinMs = 3_000;

export const machineFaults: readonly ChaosFault[] = [
  {
    name: 'a full disk',
    needs: 'mounts',
    async run(context) {
      const { disk, members } = context.deployment;
      const member = await context.take(context.deployment.member(members.length - 1));
      if (disk === undefined || member === undefined) return undefined;
      disk.fill(member.program.pid);
      const { exited } = member.program;
      const ended = Promise.race([exited, sleep(noticeWithinMs)]);
      const lasted = await context.during(async () => {
        await ended;
        disk.free();
      });
      await Promise.race([exited, sleep(stopWithinMs)]);
      if (member.isRunning) return `of ${member.name}, which wrote nothing to it ${lasted}`;
      member.start();
      return `of ${member.name}, which stopped ${lasted}`;
    },
  },
  {
    name: 'slow fsync',
    needs: 'strace',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const delayMs = context.random.pick([30, 150, 600]);
      const undo = await slowSyncs(member, delayMs);
      return `by ${delayMs} ms at ${member.name} ${await context.during(undo)}`;
    },
  },
  {
    name: 'a jump of the wall clock',
    needs: 'faketime',
    async run(context) {
      const member = await context.take('member');
      if (member === undefined) return undefined;
      const seconds = context.random.pick([-86_400, -60, 5, 60, 86_400]);
      context.deployment.setClock(member, seconds);
      const lasted = await context.during(() => context.deployment.setClock(member, 0));
      return `by ${seconds} s at ${member.name}, and back, ${lasted}`;
    },
  },
];

/** Delays every fsync of a member until the returned function is called. */
async function slowSyncs({ program }: Server, delayMs: number): Promise<() => Promise<void>> {
  const calls = 'fsync,fdatasync';
  const tracer = spawn(
    'strace',
    [
      ...['-f', '-qq', '-o', '/dev/null', '-p', String(program.pid), '-e', `trace=${calls}`],
      ...['-e', `inject=${calls}:delay_exit=${delayMs}ms`],
    ],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  let errors = '';
  tracer.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-1_000);
  });
  const ended = once(tracer, 'close');
  const describe = (): string => errors;
  const attached = (): boolean => /^TracerPid:\t[1-9]/m.test(statusFile(program.pid));
  const undo = async (): Promise<void> => {
    tracer.kill('SIGTERM');
    await ended;
  };
  try {
    await until('strace is attached', attached, { withinMs: attachWithinMs, describe });
  } catch (error) {
    await undo();
    throw error;
  }
  return undo;
}

function statusFile(pid: number): string {
  return readFileSync(`/proc/${pid}/status`, 'utf8');
}
