import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { MethodName, WireError } from '@lockstep/client/protocol';
import {
  connect,
  http,
  type OpenApis,
  openApis,
  type WireClient,
} from '../../../test/support/members/apis.ts';

// biome-ignore lint/suspicious/noExplicitAny: tests read arbitrary JSON.
export type Answer = any;

export interface ComparedApi {
  readonly open: OpenApis;
  call(method: MethodName, params: object): Promise<Answer>;
  refusal(method: MethodName, params: object): Promise<WireError>;
}

const apis: Record<string, (open: OpenApis, wire: WireClient) => ComparedApi> = {
  WebSocket: (open, wire) => ({
    open,
    call: (method, params) => wire.call(method, params as never),
    refusal: (method, params) => wire.refusal(method, params),
  }),
  HTTP: (open) => ({
    open,
    call: async (method, params) => {
      const answer = await http(open, `/v1/${method}`, post(params));
      assert.equal(answer.status, 200, answer.text);
      return answer.json;
    },
    refusal: async (method, params) => {
      const { json } = await http(open, `/v1/${method}`, post(params));
      assert.ok(json.error !== undefined, `${method} was not refused: ${JSON.stringify(json)}`);
      return json.error;
    },
  }),
};

function post(params: object) {
  return { method: 'POST', body: JSON.stringify(params) };
}

/** Checks that a call fails with this code and a message that starts with this text. */
export async function refuses(
  api: ComparedApi,
  method: MethodName,
  params: object,
  [code, text]: readonly [string, string],
): Promise<WireError> {
  const error = await api.refusal(method, params);
  assert.equal(error.data.code, code, error.message);
  assert.ok(error.message.startsWith(text), `"${error.message}" does not begin with "${text}"`);
  return error;
}

export type Scenario = (claim: string, run: (api: ComparedApi) => Promise<void>) => void;

/** Defines the scenarios for every API, each with a new store. */
export function throughEveryApi(define: (scenario: Scenario) => void): void {
  for (const [name, make] of Object.entries(apis)) {
    describe(`through ${name}`, () => {
      define((claim, run) => {
        test(claim, async (t) => {
          const open = await openApis(t);
          await run(make(open, await connect(t, open)));
          assert.deepEqual(open.internalErrors, []);
        });
      });
    });
  }
}
