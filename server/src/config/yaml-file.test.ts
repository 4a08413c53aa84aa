import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rawFromYaml } from '../../test/support/yaml-settings.ts';
import { readYaml, resolveConfig } from './config.ts';
import { mergeSources } from './etcd-settings.ts';

const where = 'member.yaml';

test('a file has the names of the flags, and each value is read as text', async () => {
  const raw = await rawFromYaml('name: 007\ndata-dir: /x\nheartbeat-ms: 50\n', where);
  assert.deepEqual(raw, { name: '007', dataDir: '/x', heartbeatMs: '50' });
  assert.deepEqual(await rawFromYaml('', where), {});
  const tokens = await rawFromYaml('initial-cluster-token: 767704\nname: yes\n', where);
  const { initialClusterToken, name } = resolveConfig(tokens);
  assert.deepEqual([initialClusterToken, name], ['767704', 'yes']);
});

test('durations, sizes, booleans and levels may have the forms of other tools', async () => {
  const yaml = `
heartbeat-ms: 100ms
auto-compaction-retention-ms: 1h
quota-bytes: 1GiB
auth-token-ttl: 10m
log-level: INFO
client-cert-auth: no
`;
  const config = resolveConfig(await rawFromYaml(yaml, where));
  assert.deepEqual(
    [config.heartbeatMs, config.autoCompactionRetentionMs, config.quotaBytes, config.authTokenTtl],
    [100, 3_600_000, 2 ** 30, 600],
  );
  assert.deepEqual([config.logLevel, config.clientTls], ['info', undefined]);
});

test('a setting without a value has its default, except for allowed names', async () => {
  const blank = 'trusted-ca-file:\ndata-dir: ""\nname: ~\nclient-transport-security:\n';
  assert.deepEqual(await rawFromYaml(blank, where), {});
  assert.deepEqual(await rawFromYaml('peer-cert-allowed-cn:\n', where), { peerCertAllowedCn: '' });
});

test("a file may have etcd's names, also in groups", async () => {
  const yaml = `
listen-client-urls: http://127.0.0.1:1,http://10.0.0.5:1
quota-backend-bytes: 0
auto-compaction-mode: revision
auto-compaction-retention: 1000
cipher-suites: [TLS_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA384]
client-transport-security:
  cert-file: s.pem
  client-cert-auth: true
  allowed-hostname: [a.example]
peer-transport-security:
  trusted-ca-file: ca.pem
  allowed-cn: [a]
`;
  assert.deepEqual(await rawFromYaml(yaml, where), {
    listen: 'http://127.0.0.1:1',
    alsoListen: ['http://10.0.0.5:1'],
    autoCompactionMode: 'revision',
    autoCompactionRevisions: '1000',
    cipherSuites: ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384'],
    certFile: 's.pem',
    clientCertAuth: 'true',
    clientCertAllowedHostname: ['a.example'],
    peerTrustedCaFile: 'ca.pem',
    peerCertAllowedCn: ['a'],
  });
});

test('a file may have a UTF-8 byte order mark and any line endings', async () => {
  const bytes = Buffer.from('\ufeffname: a\r\ndata-dir: /x\r');
  assert.deepEqual((await readYaml(bytes, where)).etcd, { name: 'a', 'data-dir': '/x' });
});

test('a file may be UTF-16 with a byte order mark', async () => {
  const utf16 = Buffer.from('\ufeffname: ü\r\n', 'utf16le');
  for (const bytes of [utf16, Buffer.from(utf16).swap16()])
    assert.deepEqual((await readYaml(bytes, where)).etcd, { name: 'ü' });
});

test('a file in another encoding is rejected with the remedy', async () => {
  const unmarked = Buffer.from('name: a\n', 'utf16le');
  for (const bytes of [
    unmarked,
    Buffer.from(unmarked).swap16(),
    Buffer.from('name: ü', 'latin1'),
  ]) {
    await assert.rejects(readYaml(bytes, where), {
      name: 'ConfigError',
      message: /^member\.yaml is invalid: .*; save the file as UTF-8$/,
    });
  }
});

test('an unknown name is refused with the most similar setting', async () => {
  await assert.rejects(rawFromYaml('data-dri: /x\n', where), {
    name: 'ConfigError',
    message: 'member.yaml is invalid: there is no setting "data-dri"; did you mean "data-dir"?',
  });
  await assert.rejects(
    rawFromYaml('color: red\n', where),
    /"color"; run "lockstep help serve" to list/,
  );
  await assert.rejects(rawFromYaml('peer-transport-security: x\n', where), /there is no setting/);
});

test('a file that is not a map of settings is refused', async () => {
  await assert.rejects(rawFromYaml('- a\n', where), /must be a map/);
  await assert.rejects(rawFromYaml('a: [', where), /it is not valid YAML/);
  await assert.rejects(
    rawFromYaml('name: a\n---\nname: b\n', where),
    /it contains multiple YAML documents/,
  );
  await assert.rejects(rawFromYaml('cors: {a: b}\n', where), /cors must be a string/);
});

test('an invalid value in a file is reported with its name and the file', async () => {
  const { raw: own, etcd: given } = await readYaml('name: a b\nlisten: x\ncors: 1\n', where);
  const { raw, nameOf } = mergeSources({}, {}, own, { given, where });
  assert.throws(
    () => resolveConfig(raw, undefined, nameOf),
    /- name in member\.yaml must be at most 64 letters.*\n.*- listen in member\.yaml must be in the form host:port/,
  );
});
