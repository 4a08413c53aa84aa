/** Starts the first member of a store. */
import { Auth, type Client, type MemberInfo, Members } from '@lockstep/client';
import { contextOf } from '../../set-up/access.ts';
import { Changes } from '../../set-up/changes.ts';
import { type Machine, memberUnit, requireRoot, requireUnit } from '../../set-up/machine.ts';
import {
  keptAccess,
  type OwnMember,
  planMember,
  planSuccessor,
  startMember,
} from '../../set-up/own-member.ts';
import { type Answer, type Context, withClient } from '../../shell/index.ts';
import { standingOf, statusAt } from './standing.ts';

export async function init(
  given: Context,
  address: string | undefined,
  machine: Machine,
): Promise<Answer> {
  requireRoot(machine);
  await requireUnit(machine, memberUnit);
  const { paths } = machine;
  const member = await plan(given, address, machine);
  const endpoints = member.access.endpoints.slice(0, 1);
  const access = { ...member.access, endpoints };
  const written = await Changes.make(machine, async (changes) => {
    await startMember(given, { ...member, access }, { machine, changes });
    return changes.written;
  });
  const context = contextOf(given, access);
  const members = await withClient(context, securedMembers, { enablesAuth: true });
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
      `Keep a secret copy of ca.pem, ca-key.pem and admin.env from ${paths.settings}: without them, you can neither invite a host nor replace them all.`,
    ],
    warnings,
  };
}

async function plan(
  context: Context,
  address: string | undefined,
  machine: Machine,
): Promise<OwnMember> {
  const kept = await keptAccess(machine.paths);
  if (kept === undefined) {
    return planMember(
      machine,
      address,
      'to grow a store that was set up by hand, use "lockstep member add NAME --peer-address HOST:PORT"',
    );
  }
  const statuses = await Promise.all(
    kept.endpoints.map((endpoint) => statusAt(contextOf(context, kept), endpoint)),
  );
  const running = kept.endpoints.filter((_, at) => statuses[at] !== undefined);
  if (running.length === 0) return planSuccessor(machine.paths, address, kept);
  throw new Error(
    `the store of ${machine.paths.admin} still answers at ${running}, so nothing was changed; to add this host, run "lockstep member invite ADDRESS | lockstep member join -"`,
  );
}

/** A restored backup, or a person, may have turned authentication off. */
async function securedMembers(client: Client): Promise<readonly MemberInfo[]> {
  if ((await new Auth(client).status()).enabled) return new Members(client).list();
  throw new Error(
    'the member runs, but asks for no password: add the user root if it is missing, and run "lockstep auth enable"',
  );
}
