import {
  type ByteString,
  bytesFromText,
  type ClientsResult,
  type MissingMember,
  type ReadersResult,
  RequestError,
} from '@lockstep/client/internal/protocol';
import type { KeyRange, PeerQuestions, StoreStatus } from '../../store.ts';
import type { Caller, Permission } from '../caller.ts';
import { keysDenied, rootDenied } from '../permission-errors.ts';
import {
  type ClientRegistry,
  type LocalClients,
  type LocalReaders,
  loadOf,
} from './client-registry.ts';
import { rangeOfFolder } from './reader-reports.ts';

type Question =
  | { readonly type: 'clients'; readonly limit: number }
  | { readonly type: 'readers'; readonly folder: string };

export interface ClusterClientsSetup {
  readonly registry: ClientRegistry;
  /** Undefined on a gateway, which answers only for its own connections. */
  readonly peers: PeerQuestions | undefined;
  status(): Pick<StoreStatus, 'memberId' | 'name'>;
  /** @throws RequestError (rejects) if the caller is not authenticated. */
  permits(caller: Caller, permission: Permission): Promise<boolean>;
}

const defaultLimit = 100;
const runningMax = 32;
/** How many names a gateway checks against the caller's permissions. The rest are hidden. */
const namesCheckedMax = 200;

/** Answers for the whole cluster who is connected, and who reads a folder [W-109] [W-111]. */
export class ClusterClients {
  readonly #setup: ClusterClientsSetup;
  #running = 0;

  constructor(setup: ClusterClientsSetup) {
    this.#setup = setup;
    setup.peers?.answerWith(async (text) => JSON.stringify(await this.#answer(JSON.parse(text))));
  }

  /** @throws RequestError (rejects) unless the caller is root. */
  async clients(caller: Caller, limit = defaultLimit): Promise<Omit<ClientsResult, 'header'>> {
    if (!(await this.#setup.permits(caller, { action: 'administer', range: undefined })))
      throw rootDenied();
    const { answers, ...rest } = await this.#gather<LocalClients>({ type: 'clients', limit });
    const clients = answers
      .flatMap((answer) => answer.clients)
      .sort((one, other) => loadOf(other) - loadOf(one))
      .slice(0, limit);
    return { clients, count: answers.reduce((sum, { count }) => sum + count, 0), ...rest };
  }

  /** @throws RequestError (rejects) unless the caller may write the whole folder. */
  async readers(caller: Caller, folder: string): Promise<Omit<ReadersResult, 'header'>> {
    if (folder !== '' && !folder.endsWith('/'))
      throw new RequestError('invalid_params', 'params.folder must be empty or end with "/"');
    const range = rangeOfFolder(folder);
    if (!(await this.#setup.permits(caller, { action: 'write', range })))
      throw keysDenied('write', range);
    const { answers, ...rest } = await this.#gather<LocalReaders>({ type: 'readers', folder });
    const all = answers.flatMap((answer) => answer.readers);
    const keys = await this.#readable(
      caller,
      all.flatMap((one) => one.rejectedKeys ?? []),
      rangeOfKey,
    );
    const others = all.flatMap((one) => one.folders).filter((one) => !folder.startsWith(one));
    const folders = await this.#readable(caller, others, rangeOfFolder);
    const readers = all.map((reader) => ({
      ...reader,
      // A hidden subfolder still counts, as the folder that the caller asked for.
      folders: reader.folders.flatMap((one) => {
        if (folder.startsWith(one) || folders.has(one)) return one;
        return one.startsWith(folder) ? folder : [];
      }),
      rejectedKeys: reader.rejectedKeys?.filter((key) => keys.has(key)),
    }));
    return { readers, gateways: answers.reduce((sum, { gateways }) => sum + gateways, 0), ...rest };
  }

  async #readable(
    caller: Caller,
    names: readonly string[],
    rangeOf: (name: string) => KeyRange,
  ): Promise<Set<string>> {
    const readable = new Set<string>();
    // Each check takes a request on a gateway.
    const most = this.#setup.peers === undefined ? namesCheckedMax : Number.POSITIVE_INFINITY;
    for (const name of new Set(names).values().take(most)) {
      if (name === '' || bytesFromText(name) === undefined) continue;
      if (await this.#setup.permits(caller, { action: 'read', range: rangeOf(name) }))
        readable.add(name);
    }
    return readable;
  }

  #answer(question: Question): Promise<LocalClients | LocalReaders> {
    const { registry } = this.#setup;
    const { name } = this.#setup.status();
    return question.type === 'clients'
      ? registry.clients(name, question.limit)
      : registry.readersOf(name, question.folder);
  }

  async #gather<Answer extends LocalClients | LocalReaders>(
    question: Question,
  ): Promise<{ answers: Answer[]; missing: MissingMember[]; isGateway: true | undefined }> {
    if (this.#running >= runningMax) throw new RequestError('too_many_requests');
    this.#running++;
    try {
      const { peers } = this.#setup;
      const asked = peers?.ask(JSON.stringify(question));
      const own = { ...this.#setup.status(), answer: (await this.#answer(question)) as Answer };
      const [answers, missing]: [Answer[], MissingMember[]] = [[], []];
      const add = ({ memberId, name, answer }: typeof own): void => {
        answers.push(answer);
        if (!answer.isComplete) missing.push({ memberId, name, reason: 'too_many' });
      };
      add(own);
      for (const reply of (await asked) ?? []) {
        if ('reason' in reply) missing.push(reply);
        else add({ ...reply, answer: JSON.parse(reply.text) });
        await this.#setup.registry.yieldToOthers();
      }
      return { answers, missing, isGateway: peers === undefined || undefined };
    } finally {
      this.#running--;
    }
  }
}

function rangeOfKey(key: string): KeyRange {
  return { key: bytesFromText(key) as ByteString, rangeEnd: '' as ByteString };
}
