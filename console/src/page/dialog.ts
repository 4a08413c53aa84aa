import type { TemplateResult } from 'lit-html';

/** A modal dialog. Its content has a heading with the id `dialog-title`. */
export interface Dialog {
  readonly size: 'small' | 'large';
  content(): TemplateResult;
  /** Returns true while Escape would lose something. */
  staysOpen?(): boolean;
  close?(): void;
}
