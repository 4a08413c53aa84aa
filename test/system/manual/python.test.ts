import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { codeOf } from './blocks.ts';
import { Shell } from './shell.ts';

/** Debian's interpreter, which finds Debian's packages. */
const python = '/usr/bin/python3';
const skip =
  spawnSync(python, ['-c', 'import etcd3']).status !== 0 &&
  "install Debian's package python3-etcd3";

test('the Python program of the manual prints a change', { skip }, async (t) => {
  const shell = await Shell.open(t);
  await shell.serveNewCluster();
  const [, port = ''] = shell.translate('127.0.0.1:2379').split(':');
  const [program] = codeOf('docs/guide/connect.md: Python, Go and other languages', 'python');
  writeFileSync(`${shell.folder}/watch.py`, program.replace('port=2379', `port=${port}`));
  await shell
    .start(`${python} -u watch.py`)
    .said(/^config\/color blue\n/, () => shell.run('lockstep put config/color blue'));
});
