/** Requests whose responses may be too large to keep. */
import { request } from 'node:http';

export interface Answer {
  readonly status: number;
  /** The start of the body. */
  readonly text: string;
  readonly bytes: number;
}

/** Resolves with status 0 if the connection fails. */
export function post(address: string, path: string, body: object): Promise<Answer> {
  return new Promise((resolve) => {
    const failed = (error) => resolve({ status: 0, text: String(error), bytes: 0 });
    const call = request(`http://${address}${path}`, { method: 'POST' }, (response) => {
      let [text, bytes] = ['', 0];
      response.on('data', (chunk) => {
        if (bytes < 1_000) text += chunk.toString('utf8', 0, 1_000);
        bytes += chunk.length;
      });
      response.on('error', failed);
      response.on('end', () => resolve({ status: response.statusCode, text, bytes }));
    });
    call.on('error', failed).end(JSON.stringify(body));
  });
}

/** All keys of the test, as etcd's JSON API names them. */
export const allKeys = { key: btoa('k'), range_end: btoa('l') };

/** Makes a transaction a write, which a full store still accepts. */
export const emptyDelete = { request_delete_range: { key: btoa('missing') } };
