import type { WarningCode } from '@lockstep/client/internal';
import { warn } from '@lockstep/client/internal';
import type { BuiltDocument, DocumentProblem } from './build-document.ts';

const codes: Readonly<Record<DocumentProblem['kind'], WarningCode>> = {
  'hidden-types': 'LOCKSTEP_HIDDEN_TYPES',
  'omitted-key': 'LOCKSTEP_KEY_OMITTED',
};

/** Warns about each problem of a document once, when it first appears. */
export class DocumentWarnings {
  #problemIds: ReadonlySet<string> = new Set();

  report({ problems }: BuiltDocument): void {
    for (const { id, kind, message } of problems)
      if (!this.#problemIds.has(id)) warn(`LiveDocument ${message}`, codes[kind]);
    this.#problemIds = new Set(problems.map(({ id }) => id));
  }
}
