import { once } from 'node:events';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';

/** Some of the ports to which `fetch` refuses to connect. */
const blockedPorts: readonly number[] = [10080, 6665, 6666, 6667, 6668, 6669, 6697];

/** Starts a server on such a port that answers each request with 200. Returns its URL. */
export async function serveOnBlockedPort(t: TestContext): Promise<string> {
  for (const port of blockedPorts) {
    const server = createServer((_request, response) => response.end());
    try {
      await once(server.listen(port, '127.0.0.1'), 'listening');
    } catch {
      continue;
    }
    t.after(() => server.close());
    return `http://127.0.0.1:${port}`;
  }
  throw new Error(`the ports ${blockedPorts.join(', ')} are all in use; free one of them`);
}
