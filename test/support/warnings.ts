import type { TestContext } from 'node:test';

/** Collects the warnings of this process, instead of printing them, until the test ends. */
export function warningsOf(t: TestContext): string[] {
  const texts: string[] = [];
  t.mock.method(process, 'emitWarning', (warning: unknown) => {
    // Node turns a string into an error with this name, so listeners can't tell the two apart.
    texts.push(Object(warning).name === 'Warning' ? Object(warning).message : String(warning));
  });
  return texts;
}

/** Like {@link warningsOf}, but collects the warnings' codes. */
export function warningCodesOf(t: TestContext): unknown[] {
  const codes: unknown[] = [];
  t.mock.method(
    process,
    'emitWarning',
    (warning: unknown, options: unknown) => void codes.push(Object(options ?? warning).code),
  );
  return codes;
}
