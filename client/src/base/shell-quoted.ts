/** Returns a text as one word of a shell, with quotes only if it needs them. */
export function shellQuoted(word: string): string {
  // zsh expands a word that begins with "=".
  return /^(?!=)[\w./:@%+=,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
