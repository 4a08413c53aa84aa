import { invalid } from '@lockstep/client/internal';

export function checkedName(name: string): string {
  return checked('name', name);
}

export function checkedId(id: string): string {
  if (!checked('id', id).includes('/')) return id;
  throw invalid(
    `the id ${JSON.stringify(id)} must not contain a slash, because slashes separate names from ids`,
  );
}

export function checkedCount(count: number): number {
  if (Number.isSafeInteger(count) && count >= 1) return count;
  throw invalid(`count must be a positive integer, but got ${count}`);
}

function checked(what: 'name' | 'id', text: string): string {
  const fault =
    typeof text !== 'string'
      ? 'is not a string'
      : text === ''
        ? 'is empty'
        : /\p{Surrogate}/u.test(text)
          ? 'is not valid Unicode: it contains an unpaired surrogate'
          : undefined;
  if (fault === undefined) return text;
  throw invalid(`the ${what} ${JSON.stringify(text)} ${fault}`);
}
