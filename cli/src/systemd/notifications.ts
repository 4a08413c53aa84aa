// Handwritten because the `sd-notify` package needs a native build.
import { spawn } from 'node:child_process';
import { readdirSync, readlinkSync, writeSync } from 'node:fs';
import { type Io, warn } from '../framework/index.ts';

type State = 'READY=1' | 'STOPPING=1' | 'WATCHDOG=1';

/**
 * Tells systemd the state of this process, as sd_notify(3) does. Without systemd, the methods do
 * nothing.
 */
export class SystemdNotifications {
  readonly #io: Io;
  readonly #path: string;
  readonly #socket: Promise<number | undefined>;
  #isWarned = false;

  constructor(io: Io) {
    this.#io = io;
    this.#path = io.env.NOTIFY_SOCKET ?? '';
    this.#socket =
      this.#path === ''
        ? Promise.resolve(undefined)
        : openNotifySocket(this.#path).catch(() => undefined);
    // Keep child processes from reporting their own state to systemd.
    delete process.env.NOTIFY_SOCKET;
  }

  /**
   * Sends `READY=1`. If the unit has `WatchdogSec`, also keeps sending `WATCHDOG=1` while the event
   * loop runs.
   */
  ready(): void {
    this.#notify('READY=1');
    const { WATCHDOG_USEC: us, WATCHDOG_PID: pid = `${process.pid}` } = this.#io.env;
    const ms = pid === `${process.pid}` ? Number(us ?? 0) / 1_000 : 0;
    if (ms > 0) setInterval(() => this.#notify('WATCHDOG=1'), ms / 2).unref();
  }

  stopping(): void {
    this.#notify('STOPPING=1');
  }

  #notify(state: State): void {
    if (this.#path === '') return;
    this.#socket
      .then((socket) => this.#send(state, socket))
      .catch((error) => this.#warn(`cannot notify systemd: ${error}`));
  }

  #send(state: State, socket: number | undefined): void {
    if (socket !== undefined && tryWrite(socket, state)) return;
    // Fall back to systemd-notify, which sends on behalf of this process when run as root, and
    // otherwise under its own PID.
    const child = spawn('systemd-notify', [state], {
      env: { ...process.env, NOTIFY_SOCKET: this.#path },
      stdio: 'ignore',
    });
    child.unref();
    child.once('error', ({ message }) => this.#warn(`cannot notify systemd: ${message}`));
    if (socket !== undefined || process.getuid?.() === 0) return;
    this.#warn('without Perl, systemd needs NotifyAccess=all in the unit to accept notifications');
  }

  #warn(sentence: string): void {
    if (!this.#isWarned) warn(this.#io, sentence);
    this.#isWarned = true;
  }
}

function tryWrite(socket: number, state: State): boolean {
  try {
    return writeSync(socket, state) > 0;
  } catch {
    return false;
  }
}

/**
 * A Perl script that connects to systemd's notification socket and passes the descriptor back over
 * the IPC channel. By default, systemd accepts notifications only from the main process, but Node
 * can't open Unix datagram sockets. Every Debian and Ubuntu system has Perl.
 *
 * Node keeps a received descriptor until the channel closes, so the script also passes its own end
 * of the channel (descriptor 3), which keeps it open after Perl exits. It uses `syscall` because
 * Perl has no sendmsg(2) function.
 */
const perlScript = String.raw`
use Socket;
my ($path, $sendmsg) = @ARGV;
$path =~ s/^@/\0/;
socket(my $notify, AF_UNIX, SOCK_DGRAM, 0) or die;
connect($notify, pack_sockaddr_un($path)) or die;
$notify->blocking(0);
my $inode = (stat $notify)[1] . "\n";
my $data = pack("PJ", $inode, length $inode);
my $rights = pack("Jiiii", 24, SOL_SOCKET, SCM_RIGHTS, fileno $notify, 3);
my $message = pack("x16PJPJx8", $data, 1, $rights, length $rights);
syscall($sendmsg, 3, $message, 0) > 0 or die;
`;

/** The number of the system call sendmsg on Linux. */
const sendmsgNumbers: Readonly<Record<string, string>> = { x64: '46', arm64: '211' };

/**
 * Returns the descriptor of a socket that is connected to the path; undefined on a system without
 * Perl.
 */
async function openNotifySocket(path: string): Promise<number | undefined> {
  const sendmsg = sendmsgNumbers[process.arch];
  if (sendmsg === undefined) return undefined;
  const child = spawn('perl', ['-e', perlScript, path, sendmsg], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    timeout: 10_000,
  });
  const inode = await new Promise((resolve) => {
    child.once('message', resolve);
    child.once('error', () => resolve(undefined));
    child.once('disconnect', () => resolve(undefined));
  });
  child.channel?.unref();
  return inode === undefined ? undefined : descriptorOf(`socket:[${inode}]`);
}

function descriptorOf(target: string): number | undefined {
  const directory = '/proc/self/fd';
  const found = readdirSync(directory).find((name) => {
    try {
      return readlinkSync(`${directory}/${name}`) === target;
    } catch {
      return false; // The descriptor that read the directory is closed.
    }
  });
  return found === undefined ? undefined : Number(found);
}
