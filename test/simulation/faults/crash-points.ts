import type {
  CreateCallback,
  Disk,
  DiskFile,
  Done,
  PeerLink,
  PeerNetwork,
} from '../../../server/src/io-interfaces.ts';

/**
 * Points at which a process can crash: before and after each write, sync and message, and after
 * changes of its state. They are reached through ports and events of the member, so production code
 * needs no failpoints.
 */
export const crashPoints = [
  'before a log write',
  'after a log write',
  'before a log sync',
  'after a log sync',
  'after a log segment was created',
  'before a log segment is released',
  'after a log segment was released',
  'before a snapshot write',
  'after a snapshot write',
  'before a snapshot sync',
  'after a snapshot sync',
  'before a snapshot rename',
  'after a snapshot rename',
  'after a snapshot was removed',
  'before a directory sync',
  'after a directory sync',
  'before a leader sends',
  'after a leader sent',
  'before a follower sends',
  'after a follower sent',
  'after an entry was applied',
  'after a compaction was applied',
  'after memory was swept',
  'after a snapshot was installed',
] as const;

export type CrashPoint = (typeof crashPoints)[number];

/** Unwinds the stack of a crashed process, so that no code after the crash point runs. */
export class ProcessCrashed extends Error {}

/** Crashes a process at one crash point, after the point was passed a given number of times. */
export class CrashPlan {
  #point: CrashPoint | undefined;
  #passes = 0;
  #isOver = false;
  readonly #crash: (point: CrashPoint) => void;

  /** @param crash must end the process; afterwards an exception unwinds its stack. */
  constructor(crash: (point: CrashPoint) => void) {
    this.#crash = crash;
  }

  arm(point: CrashPoint, passes: number): void {
    this.#point = point;
    this.#passes = passes;
  }

  get isArmed(): boolean {
    return this.#point !== undefined;
  }

  disarm(): void {
    this.#point = undefined;
  }

  /** @throws ProcessCrashed if the process crashes here or has crashed before. */
  reach(point: CrashPoint): void {
    this.live();
    if (point !== this.#point || this.#passes-- > 0) return;
    this.#point = undefined;
    this.#isOver = true;
    this.#crash(point);
    throw new ProcessCrashed(point);
  }

  /** @throws ProcessCrashed if the process has crashed. */
  live(): void {
    if (this.#isOver) throw new ProcessCrashed('the process has crashed');
  }
}

type FileKind = 'log' | 'snapshot' | undefined;

function kindOf(name: string): FileKind {
  if (name.startsWith('wal-')) return 'log';
  return name.startsWith('snapshot-') ? 'snapshot' : undefined;
}

/** A disk that reaches a crash point before and after each operation. */
export class CrashingDisk implements Disk {
  readonly #disk: Disk;
  readonly #plan: CrashPlan;

  constructor(disk: Disk, plan: CrashPlan) {
    this.#disk = disk;
    this.#plan = plan;
  }

  get location(): string {
    return this.#disk.location;
  }

  freeBytes(): number {
    return this.#disk.freeBytes?.() ?? Infinity;
  }

  list(): string[] {
    return this.#disk.list();
  }

  open(name: string, mode: 'read' | 'write' | 'create'): DiskFile {
    const file = this.#disk.open(name, mode);
    if (mode === 'create' && kindOf(name) === 'log')
      this.#plan.reach('after a log segment was created');
    return this.#watched(file, kindOf(name));
  }

  rename(from: string, to: string): void {
    const isSnapshot = kindOf(to) === 'snapshot';
    if (isSnapshot) this.#plan.reach('before a snapshot rename');
    this.#disk.rename(from, to);
    if (isSnapshot) this.#plan.reach('after a snapshot rename');
  }

  remove(name: string): void {
    const kind = kindOf(name);
    if (kind === 'log') this.#plan.reach('before a log segment is released');
    this.#disk.remove(name);
    if (kind === 'log') this.#plan.reach('after a log segment was released');
    if (kind === 'snapshot') this.#plan.reach('after a snapshot was removed');
  }

  syncDirectory(done: Done): void {
    this.#plan.reach('before a directory sync');
    this.#disk.syncDirectory((error) => {
      this.#plan.reach('after a directory sync');
      done(error);
    });
  }

  create(name: string, done: CreateCallback): void {
    this.#disk.create(name, (error, file) => {
      if (file === undefined) return done(error);
      const kind = kindOf(name);
      if (kind === 'log') this.#plan.reach('after a log segment was created');
      done(undefined, this.#watched(file, kind));
    });
  }

  publish(from: string, to: string, done: Done): void {
    this.rename(from, to);
    this.syncDirectory(done);
  }

  removeAll(names: readonly string[], done: Done): void {
    for (const name of names) this.remove(name);
    this.syncDirectory(done);
  }

  #watched(file: DiskFile, kind: FileKind): DiskFile {
    if (kind === undefined) return file;
    const plan = this.#plan;
    const around = (what: 'write' | 'sync', run: (done: Done) => void, done: Done): void => {
      plan.reach(`before a ${kind} ${what}`);
      run((error) => {
        plan.reach(`after a ${kind} ${what}`);
        done(error);
      });
    };
    const write = (offset: number, bytes: Uint8Array, done: Done): void =>
      around('write', (then) => file.write(offset, bytes, then), done);
    const sync = (done: Done): void => around('sync', (then) => file.sync(then), done);
    return {
      name: file.name,
      size: () => {
        plan.live();
        return file.size();
      },
      read: (offset, length, into) => {
        plan.live();
        return file.read(offset, length, into);
      },
      write,
      writeDurable: (offset, bytes, done) => {
        if (kind === 'log') around('sync', (then) => file.writeDurable(offset, bytes, then), done);
        else write(offset, bytes, (error) => (error === undefined ? sync(done) : done(error)));
      },
      sync,
      truncate: (size) => {
        plan.live();
        file.truncate(size);
      },
      close: () => file.close(),
    };
  }
}

/**
 * A network that reaches a crash point before and after each message. `sent` is called with each
 * frame: it returns whether the frame is sent, and may send it again.
 */
export function crashingNetwork(
  network: PeerNetwork,
  plan: CrashPlan,
  {
    leads,
    sent,
  }: {
    leads: () => boolean;
    sent: (frame: Uint8Array, to: string, again: () => void) => boolean;
  },
): PeerNetwork {
  const watched = (link: PeerLink): PeerLink => ({
    address: link.address,
    queuedBytes: () => link.queuedBytes(),
    close: () => link.close(),
    send: (frame) => {
      const isLeader = leads();
      plan.reach(isLeader ? 'before a leader sends' : 'before a follower sends');
      if (sent(frame, link.address, () => link.send(frame))) link.send(frame);
      plan.reach(isLeader ? 'after a leader sent' : 'after a follower sent');
    },
  });
  return {
    accept: (accept) => network.accept((link) => accept(watched(link))),
    dial: (target, handler) => watched(network.dial(target, handler)),
  };
}
