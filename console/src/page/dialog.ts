import type { TemplateResult } from 'lit-html';

/** A modal dialog. Its content has a heading with the id `dialog-title`. */
export interface Dialog {
  readonly size: 'small' | 'large';
  content(): TemplateResult;
  /** Returns true if Escape must not close the dialog, because input or work would be lost. */
  staysOpen?(): boolean;
  close?(): void;
}
