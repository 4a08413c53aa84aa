/** A guest under QEMU's software emulation, with its own kernel and GRUB. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { connect } from 'node:net';
import { join } from 'node:path';
import { run } from '../../../support/processes/installed-package.ts';
import { temporaryDirectory } from '../../../support/processes/processes.ts';
import { Guest, guestName } from '../guest.ts';
import { addTap, guestMac } from '../network.ts';

/** The socket of each machine's QEMU monitor. */
const monitors = new WeakMap<Guest, string>();

/** Boots a machine from its own copy of the disk image. */
export async function startVirtualMachine(number: number, image: string): Promise<Guest> {
  const disk = join(temporaryDirectory(), 'disk');
  const monitor = `${disk}.monitor`;
  await run('qemu-img', ['create', '-f', 'qcow2', '-F', 'raw', '-b', image, disk]);
  const guest = new Guest(number, [
    'qemu-system-x86_64',
    ...['-monitor', `unix:${monitor},server,nowait`],
    ...['-accel', 'tcg,tb-size=512', '-m', '768', '-nodefaults', '-display', 'none'],
    ...['-uuid', randomUUID(), '-smbios', `type=1,serial=${guestName(number)}`, '-serial', 'stdio'],
    ...['-drive', `file=${disk},if=virtio,cache=unsafe`],
    ...['-netdev', `tap,id=net,ifname=${await addTap(number)},script=no,downscript=no`],
    ...['-device', `virtio-net-pci,netdev=net,mac=${guestMac(number)},romfile=`],
  ]);
  monitors.set(guest, monitor);
  return guest;
}

/** Anything that the guest has not written to its disk is lost. */
export function pressReset(guest: Guest): void {
  const monitor = monitors.get(guest) ?? assert.fail(`${guest.name} is not a virtual machine`);
  connect(monitor).end('system_reset\n').resume();
}
