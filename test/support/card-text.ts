/** Returns the raw outputs and the notes of a console card, one per line. */
export function cardBodyLines({ outputs = [], notes = [] }) {
  return [
    ...outputs.map(({ caption = '', text }) => `${caption} ${text}`.trim()),
    ...notes.map(({ label, links = [], text }) =>
      [`${label}:`, ...links.map((link) => link.text), text].join(' '),
    ),
  ];
}
