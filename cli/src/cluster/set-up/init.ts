/** Starts the first member of a store. */
import { Members } from '@lockstep/client';
import { contextOf } from '../../set-up/access.ts';
import { Changes } from '../../set-up/changes.ts';
import { type Machine, memberUnit, requireRoot, requireUnit } from '../../set-up/machine.ts';
import { planMember, startMember } from '../../set-up/own-member.ts';
import { type Answer, type Context, withClient } from '../../shell/index.ts';
import { standingOf } from './standing.ts';

export async function init(
  given: Context,
  address: string | undefined,
  machine: Machine,
): Promise<Answer> {
  requireRoot(machine);
  await requireUnit(machine, memberUnit);
  const { paths } = machine;
  const member = await planMember(
    machine,
    address,
    'to grow a store that was set up by hand, use "lockstep member add NAME --peer-address HOST:PORT"',
  );
  const endpoints = member.access.endpoints.slice(0, 1);
  const access = { ...member.access, endpoints };
  const written = await Changes.make(machine, async (changes) => {
    await startMember(given, { ...member, access }, { machine, changes });
    return changes.written;
  });
  const context = contextOf(given, access);
  const members = await withClient(context, (client) => new Members(client).list());
  const { voters, survives, sentence, warnings } = await standingOf(context, members);
  return {
    json: { address: endpoints[0], voters, survives, files: written },
    text: [
      ...written.map((path) => `wrote ${path}`),
      `The member serves at ${endpoints}, with TLS and users, as ${memberUnit}.`,
      sentence,
      '',
      'To add a host:  lockstep member invite HOST | ssh root@HOST lockstep member join -',
      `To log in here: . ${paths.admin}`,
      `Keep a secret copy of ca.pem, ca-key.pem and admin.env from ${paths.settings}: without them, you cannot invite a host.`,
    ],
    warnings,
  };
}
