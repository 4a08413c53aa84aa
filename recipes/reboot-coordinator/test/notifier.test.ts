import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, type TestContext, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Client, op } from '@lockstep/client';
import { systemClock } from '@lockstep/client/internal';
import type { HistoryEntry, HistoryKind } from '@lockstep/reboot-coordinator';
import { FleetKeys } from '@lockstep/reboot-coordinator/internal/policy';
import type { Notification } from '@lockstep/reboot-coordinator/node';
import { MemberWithCli } from '../../../test/support/members/member-with-cli.ts';
import { setProxyVariables, startProxy } from '../../../test/support/network/proxy.ts';
import { Coordinator } from '../src/coordinator/coordinator.ts';
import { notifiedKinds } from '../src/policy/alerts/history-kinds.ts';
import { historyKinds } from '../src/policy/records/record-types.ts';
import { Notifier, type NotifierOptions } from '../src/webhooks/notifier.ts';

/** A webhook receiver that records the requests and responds with the given statuses. */
class Receiver {
  readonly got: Notification[] = [];
  readonly heads: IncomingMessage[] = [];
  /** The statuses of the next responses; later ones are 204. Status 0 means no response. */
  answers: number[] = [];
  /** Returns the status for a body, instead of `answers`. */
  service: ((body: never) => number) | undefined;
  retryAfter: string | undefined;
  readonly #server: Server;
  #onRequest = (): void => {};

  private constructor(server: Server) {
    this.#server = server;
  }

  static async start(t: TestContext): Promise<Receiver> {
    const server = createServer();
    const receiver = new Receiver(server);
    server.on('request', (request, response) => {
      request.setEncoding('utf8');
      let text = '';
      request.on('data', (part: string) => {
        text += part;
      });
      request.on('end', () => {
        receiver.heads.push(request);
        receiver.got.push(JSON.parse(text));
        const status =
          receiver.service?.(receiver.got.at(-1) as never) ?? receiver.answers.shift() ?? 204;
        const moved = status === 302 ? { location: '/elsewhere' } : {};
        const later = receiver.retryAfter && { 'retry-after': receiver.retryAfter };
        if (status !== 0) response.writeHead(status, { ...moved, ...later }).end();
        receiver.#onRequest();
      });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    t.after(async () => {
      server.closeAllConnections();
      server.close();
    });
    return receiver;
  }

  get url(): string {
    return this.at('/hook');
  }

  at(path: string): string {
    // The address of a TCP server is always an AddressInfo.
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}${path}`;
  }

  /** Resolves when this number of notifications has arrived. */
  async count(count: number): Promise<void> {
    while (this.got.length < count) {
      await new Promise<void>((resolve) => {
        this.#onRequest = resolve;
      });
    }
  }
}

describe('the notifier', () => {
  const member = new MemberWithCli();

  /** A fleet with a notifier that can be restarted. */
  class NotifiedFleet {
    readonly name = member.newName('fleet');
    readonly keys = new FleetKeys(this.name);
    readonly troubles: string[] = [];
    #at = 0;

    /** Writes history rows in one transaction. */
    async write(...kinds: readonly (HistoryKind | Partial<HistoryEntry>)[]): Promise<void> {
      await member.client.txn({
        success: kinds.map((given) => {
          const at = ++this.#at;
          const about = typeof given === 'string' ? { kind: given } : given;
          const entry = { kind: 'done', at, by: 'tester', host: `h${at}`, group: 'web', ...about };
          const key = `${this.keys.history}${String(at).padStart(15, '0')}`;
          return op.put(key, JSON.stringify(entry));
        }),
      });
    }

    start(
      t: TestContext,
      urls: readonly string[],
      options: Partial<NotifierOptions> = {},
      client = member.client,
    ) {
      const over = new AbortController();
      const notifier = new Notifier(client, {
        fleet: this.name,
        urls,
        backoffMs: 20,
        backoffMaxMs: 40,
        onTrouble: (message) => this.troubles.push(message),
        ...options,
      });
      const done = notifier.run(over.signal);
      const stop = async (): Promise<void> => {
        over.abort();
        await done;
      };
      t.after(stop);
      return { notifier, stop };
    }

    /**
     * Resolves when this number of webhooks has stored its first cursor. Only later rows are sent.
     */
    async hasCursors(webhooks: number): Promise<void> {
      await this.#until(this.keys.allNotified, (values) => values.length === webhooks);
    }

    /** Resolves when all cursors have reached the last row. */
    async allSent(): Promise<void> {
      const { kvs } = await member.client.range({ prefix: this.keys.history });
      const newest = Math.max(...kvs.map(({ modRevision }) => modRevision));
      await this.#until(this.keys.allNotified, (values) =>
        values.every((value) => JSON.parse(value).revision >= newest),
      );
    }

    async rows(atMost: number): Promise<void> {
      await this.#until(this.keys.history, (values) => values.length <= atMost);
    }

    async #until(prefix: string, is: (values: readonly string[]) => boolean): Promise<void> {
      const watch = member.client.watch({ prefix });
      await watch.ready();
      const isSo = async (): Promise<boolean> =>
        is((await member.client.range({ prefix })).kvs.map(({ value }) => value));
      if (await isSo()) return;
      for await (const _ of watch) if (await isSo()) return;
    }
  }

  test('sends each row of the default kinds once, in order and in the documented format', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const { notifier } = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await fleet.write(...historyKinds);
    await fleet.allSent();
    assert.deepEqual(
      receiver.got.map(({ kind }) => kind),
      historyKinds.filter((kind) => notifiedKinds.includes(kind)),
    );
    const failed = {
      kind: 'failed',
      name: 'web-1',
      grant: '7',
      version: 'v2',
      reason: 'no',
    } as const;
    await fleet.write(failed);
    await fleet.allSent();
    const at = historyKinds.length + 1;
    assert.deepEqual(receiver.got.at(-1), {
      id: `${fleet.keys.history}${String(at).padStart(15, '0')}`,
      fleet: fleet.name,
      text: 'web-1 (web) has failed on v2: no',
      at: new Date(at).toISOString(),
      by: 'tester',
      host: `h${at}`,
      group: 'web',
      ...failed,
    });
    const [head] = receiver.heads;
    assert.deepEqual(
      [head?.method, head?.url, head?.headers['content-type']],
      ['POST', '/hook', 'application/json'],
    );
    assert.deepEqual(notifier.counts, {
      sent: receiver.got.length,
      failed: 0,
      refused: 0,
      lost: 0,
    });
  });

  test('retries a message until the receiver accepts it, and then sends the next', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    receiver.answers = [500, 503, 429, 408];
    const { notifier } = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await fleet.write('granted', 'done');
    await fleet.allSent();
    const [first, second] = [receiver.got[0]?.id, receiver.got.at(-1)?.id];
    assert.notEqual(first, second);
    assert.deepEqual(
      receiver.got.map(({ id }) => id),
      [first, first, first, first, first, second],
    );
    assert.deepEqual(notifier.counts, { sent: 2, failed: 4, refused: 0, lost: 0 });
    assert.match(fleet.troubles.join(), /"granted" notification to http:.*retried.*status 500/);
    assert.doesNotMatch(fleet.troubles.join(), /hook/, 'the path may be a secret');
  });

  test('retries a message when the receiver does not respond in time', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc');
    // Only the test ends a timeout of this length, so a busy machine cannot end the retry's too.
    const timeoutMs = 123_456;
    const timeouts: (() => void)[] = [];
    const after = (ms: number, run: () => void) => {
      if (ms !== timeoutMs) return systemClock.after(ms, run);
      timeouts.push(run);
      return () => {};
    };
    const endpoints = member.env.LOCKSTEP_ENDPOINTS;
    await using client = new Client({ endpoints, clock: { ...systemClock, after } });
    receiver.answers = [0];
    const { notifier, stop } = fleet.start(t, [receiver.url], { timeoutMs }, client);
    await fleet.hasCursors(1);
    await fleet.write('granted');
    await receiver.count(1);
    // The timeout must survive this.
    collectGarbage();
    assert.equal(timeouts.length, 1);
    timeouts[0]();
    await fleet.allSent();
    await stop();
    assert.match(fleet.troubles.join(), /no response within/);
    assert.deepEqual(notifier.counts, { sent: 1, failed: 1, refused: 0, lost: 0 });
  });

  /** This spelling of 127.0.0.1 is not exempt from the proxy. */
  const proxiedAddress = ({ url }: Receiver) => `[::ffff:7f00:1]:${new URL(url).port}`;

  test('sends a message through the proxy in HTTP_PROXY', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const proxy = await startProxy(t, Number(new URL(receiver.url).port));
    setProxyVariables(t, { HTTP_PROXY: proxy.url });
    const target = proxiedAddress(receiver);
    const { notifier } = fleet.start(t, [`http://${target}/hook`]);
    await fleet.hasCursors(1);
    await fleet.write('granted');
    await fleet.allSent();
    assert.deepEqual(proxy.targets, [target]);
    assert.equal(receiver.heads[0]?.headers.host, target);
    assert.deepEqual(notifier.counts, { sent: 1, failed: 0, refused: 0, lost: 0 });
  });

  test('keeps a message that the proxy refuses, and does not send it directly', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const proxy = await startProxy(t, Number(new URL(receiver.url).port), 403);
    setProxyVariables(t, { HTTP_PROXY: proxy.url });
    const { notifier } = fleet.start(t, [`http://${proxiedAddress(receiver)}/hook`]);
    await fleet.hasCursors(1);
    await fleet.write('granted');
    while (proxy.targets.length < 2) await once(proxy.server, 'connect');
    assert.deepEqual(receiver.got, []);
    assert.match(fleet.troubles.join(), /the proxy returned HTTP 403; .* to NO_PROXY/);
    setProxyVariables(t, { HTTP_PROXY: proxy.url, NO_PROXY: '::ffff:7f00:1' });
    await fleet.allSent();
    assert.equal(notifier.counts.sent, 1);
  });

  test('drops and counts a message when the receiver refuses it, and does not follow redirects', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    receiver.answers = [404, 302];
    const { notifier } = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await fleet.write('granted', 'done', 'failed');
    await fleet.allSent();
    assert.deepEqual(
      receiver.got.map(({ kind }) => kind),
      ['granted', 'done', 'failed'],
    );
    assert.deepEqual(notifier.counts, { sent: 1, failed: 2, refused: 2, lost: 0 });
  });

  test('waits for the time in Retry-After before the next attempt', async (t) => {
    const fleet = new NotifiedFleet();
    const [limited, failing] = [await Receiver.start(t), await Receiver.start(t)];
    limited.answers = [429];
    limited.retryAfter = '3600';
    failing.answers = Array.from({ length: 20 }, () => 500);
    fleet.start(t, [limited.url, failing.url]);
    await fleet.hasCursors(2);
    await fleet.write('granted');
    await limited.count(1);
    await failing.count(21);
    assert.equal(limited.got.length, 1, 'the other webhook was called 20 times again meanwhile');
  });

  test('sends a repeated event once, until the host has rebooted or an operator resumes it', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    const of = (kind: HistoryKind, reason = 'kernel') => ({ kind, reason, host: 'w1' });
    const attempt = [of('granted'), of('given back', 'the drain failed')];
    for (let round = 0; round < 3; round++) await fleet.write(...attempt);
    await fleet.write(of('granted'), of('done'), of('granted'), of('done'));
    await fleet.write(...attempt, of('resumed', ''), ...attempt);
    await fleet.allSent();
    assert.deepEqual(
      receiver.got.map(({ kind }) => kind),
      [
        'granted',
        'given back',
        'done',
        'granted',
        'done',
        'granted',
        'given back',
        'granted',
        'given back',
      ],
    );
  });

  test('sends messages that Slack, Discord, Teams and Google Chat accept', async (t) => {
    const hasText = (value: unknown): value is string => typeof value === 'string' && value !== '';
    const services: readonly (readonly [string, (body: never) => number])[] = [
      [
        '/services/T01/B02/secret',
        ({ text }: { text?: unknown }) =>
          hasText(text) && !/[<>]|&(?!amp;|lt;|gt;)/.test(text) ? 200 : 400,
      ],
      [
        '/api/webhooks/123456/secret',
        ({ content }: { content?: unknown }) =>
          hasText(content) && content.length <= 2_000 ? 204 : 400,
      ],
      [
        '/workflows/0a1b/triggers/manual/paths/invoke?sig=secret',
        (body: { type?: string; attachments?: { contentType: string; content: object }[] }) => {
          const [card] = body.attachments ?? [];
          const isCard = card?.contentType === 'application/vnd.microsoft.card.adaptive';
          const text = JSON.stringify(card?.content ?? '');
          return body.type === 'message' && isCard && text.includes('"TextBlock"') ? 202 : 400;
        },
      ],
      [
        '/v1/spaces/AAA/messages',
        (body: object) => (Object.keys(body).join() === 'text' ? 200 : 400),
      ],
    ];
    for (const [path, service] of services) {
      const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
      receiver.service = service;
      const { notifier } = fleet.start(t, [receiver.at(path)]);
      await fleet.hasCursors(1);
      await fleet.write({ kind: 'failed', reason: `<!channel> & ${'x'.repeat(3_000)}` });
      await fleet.allSent();
      assert.deepEqual(notifier.counts, { sent: 1, failed: 0, refused: 0, lost: 0 }, path);
    }
  });

  test('sends to the other webhooks when one is down, and skips invalid rows', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const dead = createServer();
    dead.listen(0, '127.0.0.1');
    await once(dead, 'listening');
    const { port } = dead.address() as AddressInfo;
    dead.close();
    await once(dead, 'close');
    fleet.start(t, [`http://127.0.0.1:${port}/`, receiver.url]);
    await fleet.hasCursors(2);
    await member.client.put(`${fleet.keys.history}0`, 'not a row');
    await fleet.write('granted');
    await receiver.count(1);
    await fleet.write('done');
    await receiver.count(2);
    assert.deepEqual(
      receiver.got.map(({ kind }) => kind),
      ['granted', 'done'],
    );
  });

  test('continues at the cursor of the previous process after a restart', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const first = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await fleet.write('granted');
    await fleet.allSent();
    await first.stop();
    await fleet.write('done', 'failed');
    await fleet.write('overdue');
    fleet.start(t, [receiver.url]);
    await receiver.count(4);
    await fleet.allSent();
    assert.deepEqual(
      receiver.got.map(({ kind }) => kind),
      ['granted', 'done', 'failed', 'overdue'],
    );
  });

  test('sends each message once when several processes have the same URL', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    for (let process = 0; process < 3; process++) fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    for (let round = 0; round < 5; round++) await fleet.write('granted');
    await fleet.allSent();
    assert.equal(receiver.got.length, 5);
  });

  test('sends only later rows to a new webhook, even if a revision has more rows than a page', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    await fleet.write('granted', 'done');
    const { stop } = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await stop();
    // More rows than a page, so that the first page ends within a revision.
    for (let round = 0; round < 3; round++) {
      await fleet.write(...Array.from({ length: 90 }, (): HistoryKind => 'failed'));
    }
    fleet.start(t, [receiver.url]);
    await receiver.count(270);
    await fleet.allSent();
    assert.equal(new Set(receiver.got.map(({ id }) => id)).size, 270);
    assert.equal(receiver.got.length, 270);
  });

  test('counts the rows that were deleted before they were sent', async (t) => {
    const [fleet, receiver] = [new NotifiedFleet(), await Receiver.start(t)];
    const first = fleet.start(t, [receiver.url]);
    await fleet.hasCursors(1);
    await first.stop();
    for (let round = 0; round < 10; round++) await fleet.write('granted');
    const over = new AbortController();
    const coordinator = new Coordinator(member.client, { fleet: fleet.name, historyMax: 3 });
    const done = coordinator.run(over.signal);
    await fleet.rows(3);
    over.abort();
    await done;
    const { notifier } = fleet.start(t, [receiver.url]);
    await receiver.count(3);
    await fleet.allSent();
    assert.equal(receiver.got.length, 3);
    assert.deepEqual(notifier.counts, { sent: 3, failed: 0, refused: 0, lost: 7 });
  });

  test('throws with an example when a URL is invalid', () => {
    for (const [url, why] of [
      ['hooks.example', /"hooks\.example" is not a valid URL; expected something like https:/],
      ['ftp://hooks.example/', /must start with http:\/\/ or https:\/\/, not ftp:/],
      ['https://me:secret@hooks.example/', /must not contain a username or password/],
    ] as const) {
      assert.throws(() => new Notifier(member.client, { urls: [url] }), why);
    }
    const twice = ['https://hooks.example/1', 'https://hooks.example/1'];
    assert.throws(() => new Notifier(member.client, { urls: twice }), /specified twice/);
  });
});
