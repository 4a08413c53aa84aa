import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppHost } from './app-host.ts';

test('a host without an update reboots into the version that it runs', async () => {
  const booted: string[] = [];
  const host = new AppHost({
    facts: { version: '6.1.0-32', bootId: 'a' },
    reboot: (version) => booted.push(version),
  });
  assert.deepEqual([await host.reboot(), booted], [{ isDone: true }, ['6.1.0-32']]);
});
