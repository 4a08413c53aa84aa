import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { TestContext } from 'node:test';

/** Makes each rename onto this path fail for as long as `code` is set in the result. */
export function failingRenames(t: TestContext, path: string) {
  const renames = { code: undefined as string | undefined, failures: 0 };
  const target = () => (fs.existsSync(path) ? fs.realpathSync(path) : path);
  const check = (to: string) => {
    const { code } = renames;
    if (code === undefined || to !== target()) return;
    renames.failures++;
    throw Object.assign(new Error(`${code}: rename failed`), { code, syscall: 'rename' });
  };
  const [{ renameSync }, { rename }] = [fs, fs.promises];
  const mocks = [
    t.mock.method(fs, 'renameSync', (from, to) => check(to) ?? renameSync(from, to)),
    t.mock.method(fs.promises, 'rename', async (from, to) => check(to) ?? rename(from, to)),
  ];
  syncBuiltinESMExports();
  t.after(() => {
    for (const { mock } of mocks) mock.restore();
    syncBuiltinESMExports();
  });
  return renames;
}
