import { html, type TemplateResult } from 'lit-html';

/** Outlines on a grid of 16 by 16. */
const paths = {
  back: 'M10 3 5 8l5 5',
  close: 'm4 4 8 8M12 4l-8 8',
  copy: 'M6 6h7.5v7.5H6zM3.5 10h-1V2.5H10v1',
  delete: 'M2.5 4.5h11M6 4.5v-2h4v2M4 4.5l.5 9h7l.5-9',
  edit: 'm10.5 2.5 3 3-8 8h-3v-3z',
  export: 'M8 2v8M5 7l3 3 3-3M2.5 11v2.5h11V11',
  folder: 'M1.75 3.25h4l1.5 1.75h7v7.75H1.75z',
  forward: 'm6 3.5 4.5 4.5L6 12.5',
  import: 'M8 10V2M5 5l3-3 3 3M2.5 11v2.5h11V11',
  key: 'M3.75 1.75h5.5l3 3v9.5h-8.5zM6 8h4M6 11h4',
  link: 'm6.5 9.5 3-3M7 4.5l1.2-1.2a3.1 3.1 0 0 1 4.5 4.5L11.5 9M9 11.5l-1.2 1.2a3.1 3.1 0 0 1-4.5-4.5L4.5 7',
  plus: 'M8 3v10M3 8h10',
  rename: 'M2 8h9M8 5l3 3-3 3M13.5 3v10',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5 14 14',
  undo: 'M5.5 3 2.5 6l3 3M2.5 6h7a3.5 3.5 0 0 1 0 7H7',
} as const;

export type Icon = keyof typeof paths;

export function icon(name: Icon): TemplateResult {
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${paths[name]}></path></svg>`;
}
