import { givenText } from '../../set-up/secret-word.ts';
import { type Io, UsageError } from '../../shell/index.ts';
import { decodeToken, type Token, tokenPrefix } from './token.ts';

/** Reads the operand of `join`: the token, a file, or `-`. @throws UsageError, which never quotes the operand. */
export async function givenToken(io: Io, operand: string): Promise<Token> {
  const text = await givenText(io, operand, 'Token: ');
  // A file may hold the whole output of init.
  const token = decodeToken(text) ?? decodeToken(/lockstep-join-\S+/.exec(text)?.[0] ?? '');
  if (token !== undefined) return token;
  const fault = text.includes(tokenPrefix)
    ? 'the token is cut or damaged'
    : `this is neither a token, which begins with ${tokenPrefix}, nor a file with one`;
  throw new UsageError(`${fault}; repeat "lockstep reboot init" on its host to print the token`);
}
