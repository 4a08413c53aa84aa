import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { childEnvironment } from './child-environment.ts';

test('childEnvironment passes on endpoints, TLS files and the user name, which override variables', () => {
  const given = {
    endpoints: 'a:1,b:1',
    cacert: 'ca.pem',
    cert: '/c.pem',
    key: '/k.pem',
    user: 'ann',
  };
  const env = { PATH: '/bin', LOCKSTEP_ENDPOINTS: 'old', LOCKSTEP_PASSWORD: 'secret' };
  assert.deepEqual(childEnvironment(given, env), {
    PATH: '/bin',
    LOCKSTEP_ENDPOINTS: 'a:1,b:1',
    LOCKSTEP_CACERT: resolve('ca.pem'),
    LOCKSTEP_CERT: '/c.pem',
    LOCKSTEP_KEY: '/k.pem',
    LOCKSTEP_USER: 'ann',
    LOCKSTEP_PASSWORD: 'secret',
  });
  assert.deepEqual(childEnvironment({}, env), env);
});

test('childEnvironment does not pass on a password from --user, nor the password of another user', () => {
  const env = { LOCKSTEP_USER: 'bob', LOCKSTEP_PASSWORD: 'of bob' };
  assert.deepEqual(childEnvironment({ user: 'ann:of:ann' }, env), { LOCKSTEP_USER: 'ann' });
});
