import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { rawFromYaml } from '../../../server/test/support/yaml-settings.ts';
import { pathsBelow } from '../host-files/paths.ts';
import { parseMemberAddress } from './member-address.ts';
import { addressIn, hasCustomSettings, settingsFile } from './member-yaml.ts';

const packaged = readFileSync(
  new URL('../../../packaging/linux/member.yaml', import.meta.url),
  'utf8',
);

function written(address: string, earlier?: string, join?: string[]): string {
  const settings = { name: 'a', address: parseMemberAddress(address, 'the address'), join };
  return settingsFile(pathsBelow('/'), settings, earlier).text;
}

const parsed = (text: string) => rawFromYaml(text, 'member.yaml');

const edited = written('10.0.0.1')
  .replace('"/var/lib/lockstep"', '/srv/ssd/lockstep')
  .replace(/^listen: .*/m, 'listen: 0.0.0.0:2379\nadvertise: store.example:2379')
  .replace(/^cert-file: .*/m, '# From the company CA.\ncert-file: /etc/ssl/store.pem')
  .concat('join:\n  - 10.0.0.8:2380\n  - 10.0.0.9:2380\nallow-origin:\n- https://a.example\n');

test('a repair changes only the peers to join', async () => {
  const repaired = written('10.0.0.1', edited, ['10.0.0.2:2380']);
  assert.deepEqual(await parsed(repaired), { ...(await parsed(edited)), join: '10.0.0.2:2380' });
  assert.match(repaired, /^# From the company CA\.\ncert-file/m);
  assert.equal(written('10.0.0.1', repaired, ['10.0.0.2:2380']), repaired);
});

test('a member that moves gets new addresses, and keeps its other settings', async () => {
  const moved = written('b.example:4000', edited);
  const { listen, advertise, join, dataDir } = await parsed(moved);
  assert.deepEqual(
    [listen, advertise, join, dataDir, addressIn(moved)],
    ['0.0.0.0:4000', 'b.example:4000', undefined, '/srv/ssd/lockstep', 'b.example:4000'],
  );
});

test("the package's file is replaced, except for a data directory that was chosen in it", async () => {
  assert.equal(written('10.0.0.1', packaged), written('10.0.0.1'));
  const chosen = packaged.replace('/var/lib/lockstep', '/srv/ssd');
  assert.equal(hasCustomSettings(chosen), false);
  const expected = { ...(await parsed(written('10.0.0.1'))), dataDir: '/srv/ssd' };
  assert.deepEqual(await parsed(written('10.0.0.1', chosen)), expected);
});
