import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { serveLockstep } from './clients/served.ts';
import { script } from './etcdctl/script.ts';
import { runsScript, noEtcdctl as skip } from './etcdctl/suite.ts';

test('the script has at least 80 commands', () => {
  assert.ok(Object.values(script).flat().length >= 80);
});

describe('etcdctl with one member', { skip }, () => runsScript(1, serveLockstep));
describe('etcdctl with the endpoints of three members', { skip }, () =>
  runsScript(3, serveLockstep),
);
