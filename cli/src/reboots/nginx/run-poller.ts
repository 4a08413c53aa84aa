import { NginxPoller } from '@lockstep/reboot-coordinator/internal/node';
import { type Context, exitCodes, printableText, warn } from '../../framework/index.ts';
import { SystemdNotifications } from '../../systemd/notifications.ts';
import { deduplicateLog } from '../deduplicate-log.ts';
import { portOf } from '../option-values.ts';
import { printEvent } from '../print-event.ts';

export async function runPoller(
  context: Context,
  options: { readonly files: readonly string[]; readonly healthPort: string },
): Promise<number> {
  const { io } = context;
  const stop = new AbortController();
  const poller = new NginxPoller({
    paths: options.files,
    healthPort: portOf(options.healthPort, '--health-port'),
    env: { ...io.env },
    signal: stop.signal,
    log: (line) => printEvent(context, line),
    warn: deduplicateLog((line) => warn(io, printableText(line))),
  });
  io.dropUnwritable();
  const systemd = new SystemdNotifications(io);
  const release = io.onStop(() => stop.abort());
  try {
    await poller.run(() => systemd.ready());
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  } finally {
    release();
  }
  return exitCodes.ok;
}
