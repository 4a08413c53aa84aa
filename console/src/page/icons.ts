import { html, type TemplateResult } from 'lit-html';

/** Each icon's SVG path, on a 16 by 16 grid. */
const paths = {
  back: 'M10 3 5 8l5 5',
  alert: 'M8 2 14.5 13.5h-13zM8 6.5v3M8 11.5v.01',
  check: 'm3 8.5 3.2 3.2L13 4.8',
  clock: 'M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2M8 5v3.2l2 1.3',
  close: 'm4 4 8 8M12 4l-8 8',
  copy: 'M6 6h7.5v7.5H6zM3.5 10h-1V2.5H10v1',
  delete: 'M2.5 4.5h11M6 4.5v-2h4v2M4 4.5l.5 9h7l.5-9',
  edit: 'm10.5 2.5 3 3-8 8h-3v-3z',
  export: 'M8 2v8M5 7l3 3 3-3M2.5 11v2.5h11V11',
  eye: 'M1.5 8S4 3.5 8 3.5 14.5 8 14.5 8 12 12.5 8 12.5 1.5 8 1.5 8M8 6.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6',
  folder: 'M1.75 3.25h4l1.5 1.75h7v7.75H1.75z',
  forward: 'm6 3.5 4.5 4.5L6 12.5',
  import: 'M8 10V2M5 5l3-3 3 3M2.5 11v2.5h11V11',
  key: 'M3.75 1.75h5.5l3 3v9.5h-8.5zM6 8h4M6 11h4',
  link: 'm6.5 9.5 3-3M7 4.5l1.2-1.2a3.1 3.1 0 0 1 4.5 4.5L11.5 9M9 11.5l-1.2 1.2a3.1 3.1 0 0 1-4.5-4.5L4.5 7',
  lock: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'M5 3v10l8-5z',
  plus: 'M8 3v10M3 8h10',
  reboot: 'M8 2v5.5M4.8 4a5.2 5.2 0 1 0 6.4 0',
  rename: 'M2 8h9M8 5l3 3-3 3M13.5 3v10',
  search: 'M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9M10.5 10.5 14 14',
  undo: 'M5.5 3 2.5 6l3 3M2.5 6h7a3.5 3.5 0 0 1 0 7H7',
} as const;

export type Icon = keyof typeof paths;

export function icon(name: Icon): TemplateResult {
  return outline(paths[name]);
}

export function outline(path: string): TemplateResult {
  return html`<svg class="icon" viewBox="0 0 16 16" aria-hidden="true"><path d=${path}></path></svg>`;
}
