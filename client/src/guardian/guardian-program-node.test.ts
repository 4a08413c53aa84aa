import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainRuntimeEnv } from './guardian-program-node.ts';

const runtime = (fields) => ({ versions: {}, env: {}, ...fields });
const electron = { versions: { electron: '40.0.0' } };
const asNode = { ELECTRON_RUN_AS_NODE: '1' };
const sea = (isSea) => ({ getBuiltinModule: () => ({ isSea: () => isSea }) });

for (const [name, fields, expected] of [
  ['Node', sea(false), {}],
  ['Bun', { versions: { bun: '1.1.0' } }, { BUN_BE_BUN: '1' }],
  ['pkg', { pkg: {} }, { PKG_EXECPATH: 'PKG_INVOKE_NODEJS' }],
  ['Electron in development', { ...electron, defaultApp: true }, asNode],
  ['Electron that already runs as Node', { ...electron, env: asNode }, asNode],
]) {
  test(`the guardian runs in ${name}`, () => {
    assert.deepEqual(plainRuntimeEnv(runtime(fields)), expected);
  });
}

for (const [name, fields] of [
  ['Node single executable', sea(true)],
  ['Node single executable', { ...sea(true), pkg: {} }],
  ['packaged Electron application', electron],
  ['nexe executable', { __nexe: {} }],
]) {
  test(`releaseOnDeath is rejected in a ${name} with ${Object.keys(fields)}`, () => {
    const message = new RegExp(`does not work in a ${name}`);
    assert.throws(() => plainRuntimeEnv(runtime(fields)), { name: 'InvalidError', message });
  });
}
