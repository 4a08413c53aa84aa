import type { Client } from '@lockstep/client';
import type { Operator } from '@lockstep/reboot-coordinator';
import { type Context, operatorName, withClient } from '../framework/index.ts';

export function withOperator<Result>(
  context: Context,
  use: (operator: Operator, client: Client) => Promise<Result>,
): Promise<Result> {
  return withClient(context, async (client) => use(await operatorOf(client), client));
}

/** Returns an operator whose requests appear under this user's name in the history. */
export async function operatorOf(client: Client): Promise<Operator> {
  const { Operator } = await import('@lockstep/reboot-coordinator');
  return new Operator(client, { by: operatorName() });
}
