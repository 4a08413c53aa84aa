/** Locks, jobs and the commands that list them. */

import { concurrently } from '../concurrently.ts';
import { counted, type Operation, type Stage } from './stage.ts';
import { repeatedly, type Subject, timeProgram } from './subject.ts';

type MakeLock = (subject: Subject) => { run(task: () => void): Promise<unknown> };

const mutex: MakeLock = ({ library, client }) => new library.Mutex(client, 'mutex');

export async function timeLocks(stage: Stage): Promise<void> {
  const cycle = (make: MakeLock, tasks = 1): Operation => {
    return (subject) => {
      const lock = make(subject);
      return repeatedly(() => concurrently(tasks, tasks, () => lock.run(() => {})));
    };
  };
  // The first thousands of cycles run unoptimized code.
  for (const subject of stage.locksteps)
    await concurrently(5_000, 1, () => mutex(subject).run(() => {}));
  await stage.feature('lock and unlock', {
    go: (subject) => subject.goRepeatedly({ op: 'lock', key: 'go-mutex' }),
    library: cycle(mutex),
    words: ['lock', 'shell', '--', 'true'],
  });
  const kinds: Readonly<Record<string, MakeLock>> = {
    semaphore: ({ library, client }) => new library.Semaphore(client, 'permits', { limit: 5 }),
    'write lock': ({ library, client }) => new library.RwLock(client, 'catalog').write,
  };
  for (const [name, make] of Object.entries(kinds)) {
    for (const tasks of [1, 100]) {
      const floor = { name: 'a mutex', run: cycle(mutex, tasks) };
      await stage.row(
        `${name}, ${counted(tasks, 'at a time')}`,
        'library',
        cycle(make, tasks),
        floor,
      );
    }
  }
  const node = (code: string): Operation => {
    return ({ contender }) =>
      timeProgram([process.execPath, '-e', code], { cwd: contender.checkout });
  };
  const empty = { name: 'an empty Node', run: node('') };
  await stage.row("import 'lockstep'", 'library', node("import('lockstep')"), empty);
}

export async function timeListings(stage: Stage): Promise<void> {
  const readAll = {
    name: '`get --keys-only` of all keys',
    run: (subject: Subject) => subject.cli(['get', '', '--prefix', '--keys-only']),
  };
  const stop = new AbortController();
  const held: { release(): Promise<unknown> }[] = [];
  const running: Promise<unknown>[] = [];
  for (const [count, keys] of [
    [10, 100],
    [1_000, 100_000],
  ] as const) {
    for (const subject of stage.locksteps) {
      const { library, client } = subject;
      await subject.load('unrelated/', keys);
      await concurrently(count, 50, async (at) => {
        const ran = Promise.withResolvers<void>();
        const options = { everyMs: 3_600_000, task: () => ran.resolve() };
        const job = new library.PeriodicJob(client, `jobs${count}/${at}`, options);
        running.push(job.run({ signal: stop.signal }));
        held.push(await new library.Mutex(client, `locks${count}/${at}`).acquire());
        await ran.promise;
      });
    }
    const size = `${counted(count, 'of each')} among ${counted(keys, 'keys')}`;
    for (const words of [['jobs'], ['jobs', '--check'], ['inspect', 'lock']])
      await stage.row(`${words.join(' ')}, ${size}`, 'CLI', (one) => one.cli(words), readAll);
  }
  stop.abort();
  await Promise.all(held.map((lock) => lock.release()));
  await Promise.allSettled(running);
}
