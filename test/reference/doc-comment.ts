/** Converts doc comments to Markdown. */

/** The release that added a field matters to maintainers, but the manual describes the present. */
const addedIn = /\s*Added\s+in\s+\d+\.\d+\.(?=\s|$)/g;

/** Returns a comment's paragraphs. @param link returns the Markdown for a name. */
export function commentParagraphs(comment: string, link: (name: string) => string): string[] {
  const body = comment
    .replace(/^\/\*\*|\*\/$/g, '')
    .replace(/^[ \t]*\* ?/gm, '')
    .replace(addedIn, '');
  const parts = body.split(/(?<=^|\s)(?=@(?:throws|param|returns|deprecated|example)\b)/);
  return parts.flatMap((part) => {
    if (part.startsWith('@example'))
      return `\`\`\`ts\n${part.slice('@example'.length).trim()}\n\`\`\``;
    if (part.includes('```'))
      return part
        .trim()
        .replace(/```ts\b/g, '```typescript')
        .replace(/\{@link ([^}]+)\}/g, (_, name) => link(name));
    return part
      .trim()
      .replace(/`[^`]*`|\{@link\s+([^}]+)\}|\b([A-Z]\w+Error)\b|</g, (all, name, error) =>
        all === '<' ? '&lt;' : all.startsWith('`') ? all : link(name ?? error),
      )
      .replace(/^@param (\w+)/, '`$1`:')
      .replace(/^@(\w)(\w+)/, (_, first, rest) => `**${first.toUpperCase()}${rest}:**`)
      .split(/\n{2,}/)
      .map((paragraph) => paragraph.replace(/\n(?!- |\d\. )\s*/g, ' '))
      .filter((paragraph) => paragraph !== '');
  });
}
