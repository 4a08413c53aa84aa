import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import type { TestContext } from 'node:test';

const names = ['HTTP_PROXY', 'HTTPS_PROXY', 'NO_PROXY'];

/** Sets the variables of proxies until the test ends. */
export function setProxyVariables(
  t: TestContext,
  variables: Readonly<Record<string, string>>,
): void {
  for (const name of names) {
    for (const each of [name, name.toLowerCase()]) {
      const before = process.env[each];
      delete process.env[each];
      t.after(() => {
        if (before === undefined) delete process.env[each];
        else process.env[each] = before;
      });
    }
  }
  Object.assign(process.env, variables);
}

export interface TestProxy {
  readonly server: Server;
  readonly url: string;
  readonly targets: string[];
  readonly logins: (string | undefined)[];
}

/** Starts a proxy that connects every target to the same local port. */
export async function startProxy(t: TestContext, port: number, status = 200): Promise<TestProxy> {
  const proxy = createServer().listen(0, '127.0.0.1');
  t.after(() => proxy.close());
  const targets: string[] = [];
  const logins: (string | undefined)[] = [];
  proxy.on('connect', ({ url = '', headers }, socket) => {
    targets.push(url);
    logins.push(headers['proxy-authorization']);
    socket.write(`HTTP/1.1 ${status} Result\r\n\r\n`);
    if (status >= 300) {
      socket.end();
      return;
    }
    const member = connect(port, '127.0.0.1');
    member.on('error', () => socket.destroy());
    socket.on('error', () => member.destroy());
    member.pipe(socket).pipe(member);
  });
  await once(proxy, 'listening');
  return {
    server: proxy,
    url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    targets,
    logins,
  };
}
