/**
 * Connections through the proxy in `HTTPS_PROXY` or `HTTP_PROXY`, with the exceptions in
 * `NO_PROXY`.
 */
import type { RequestOptions } from 'node:http';
import { BlockList, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { systemClock } from '../base/clock.ts';
import { startTimeout } from '../base/timeout.ts';
import { lookupOptionFor } from './known-addresses-node.ts';

type Connect = NonNullable<RequestOptions['createConnection']>;

export interface ProxyRoute {
  /** Opens a tunnel through the proxy. */
  readonly connect: Connect;
  readonly host: string;
  /** Names the proxy and how to bypass it, for errors. */
  readonly hint: string;
}

const proxyTimeoutMs = 5_000;
/**
 * This machine, and the names and addresses of private networks. An Internet proxy can't reach
 * them, and a missing `NO_PROXY` entry must not cut a program off from its cluster.
 */
const localHosts =
  /^(?:[^.:]+|.*\.(?:svc|local|internal)|(?:10|127|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.[\d.]+|::1|f[cd].*:.*)$/;

/**
 * Returns the route through the proxy for a URL, or undefined if it is reached directly.
 * @throws Error if the environment variable is not the URL of a proxy.
 */
export function proxyFor(address: string): ProxyRoute | undefined {
  const url = new URL(address.replace(/^ws/, 'http'));
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = proxyVariable(name);
  const host = hostOf(url);
  const isExcepted = (entry: string) => matchesNoProxy(entry, host, portOf(url));
  if (
    proxy === '' ||
    localHosts.test(withoutFinalDot(host)) ||
    proxyVariable('NO_PROXY')
      .split(/[\s,]+/)
      .some(isExcepted)
  ) {
    return undefined;
  }
  const via = proxyUrl(proxy, name, host);
  const hint = `to bypass the proxy ${via.host}, add ${host} to NO_PROXY`;
  return { connect: connectViaProxy(via, url, hint), host: hostOf(via), hint };
}

function proxyVariable(name: string): string {
  return process.env[name.toLowerCase()] || process.env[name] || '';
}

/**
 * Whether an entry of NO_PROXY covers a host: `*`, an address, a range such as `10.0.0.0/8`, or a
 * domain. A port may follow, after an IPv6 address in brackets.
 */
function matchesNoProxy(entry: string, host: string, port: string): boolean {
  if (entry === '*') return true;
  const [, bracketed, itsPort = port] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? [];
  if (itsPort !== port) return false;
  const [address = '', bits] = (bracketed ?? entry).split('/');
  const version = isIP(address);
  if (version > 0) {
    const range = new BlockList();
    const family = version === 4 ? 'ipv4' : 'ipv6';
    const bitsMax = version === 4 ? 32 : 128;
    const prefix = Number(bits ?? bitsMax);
    if (!(prefix >= 0 && prefix <= bitsMax) || isIP(host) !== version) return false;
    range.addSubnet(address, prefix, family);
    return range.check(host, family);
  }
  const [domain = '', only = port] = entry
    .toLowerCase()
    .replace(/^\*?\./, '')
    .split(':');
  const ending = `.${withoutFinalDot(domain)}`;
  return ending !== '.' && only === port && `.${withoutFinalDot(host)}`.endsWith(ending);
}

/** Strips the trailing dot from a fully qualified name, so that both forms compare equal. */
function withoutFinalDot(name: string): string {
  return name.replace(/\.$/, '');
}

/**
 * Returns a function that connects through a proxy, with TLS inside the tunnel for an https URL.
 */
function connectViaProxy(proxy: URL, url: URL, hint: string): Connect {
  return (options, done) => {
    const opened = (socket: Socket): void => {
      const tls = options as ConnectionOptions;
      const host = hostOf(url);
      const servername = tls.servername || (isIP(host) === 0 ? host : '');
      const secure = { ...tls, path: undefined, servername, host, socket };
      done(null, url.protocol === 'https:' ? connectTls(secure) : socket);
    };
    // Node's types require a socket after an error too.
    const failed = ({ message }: Error): void =>
      (done as (error: Error) => void)(new Error(`${message}; ${hint}`));
    openTunnel(proxy, `${url.hostname}:${portOf(url)}`).then(opened, failed);
    return undefined;
  };
}

/** Opens an HTTP CONNECT tunnel through the proxy. @param target host:port. */
async function openTunnel(proxy: URL, target: string): Promise<Socket> {
  const login = decodeURIComponent(`${proxy.username}:${proxy.password}`);
  const authorization = `Basic ${Buffer.from(login).toString('base64')}`;
  // Importing node:http also loads all of `fetch`, which would slow every client's startup.
  const { request } = await (proxy.protocol === 'https:'
    ? import('node:https')
    : import('node:http'));
  const asked = request({
    host: hostOf(proxy),
    port: portOf(proxy),
    method: 'CONNECT',
    path: target,
    headers: {
      host: target,
      ...(proxy.username === '' ? {} : { 'proxy-authorization': authorization }),
    },
    agent: false,
    ...lookupOptionFor(hostOf(proxy)),
  });
  const giveUp = (): void => void asked.destroy(new Error('timeout'));
  const timeout = startTimeout(systemClock, proxyTimeoutMs, giveUp);
  asked.end();
  return new Promise<Socket>((resolve, reject) => {
    asked.on('connect', ({ statusCode = 0 }, socket) => {
      if (statusCode >= 200 && statusCode < 300) resolve(socket);
      else {
        socket.destroy();
        reject(new Error(`the proxy returned HTTP ${statusCode}`));
      }
    });
    asked.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      reject(new Error(`cannot reach the proxy: ${code ?? message}`));
    });
  }).finally(timeout.cancel);
}

function proxyUrl(text: string, name: string, host: string): URL {
  const url = text.includes('://') ? text : `http://${text}`;
  if (/^https?:/i.test(url) && URL.canParse(url)) return new URL(url);
  throw new Error(`${name} must be an http:// or https:// proxy URL; or add ${host} to NO_PROXY`);
}

/** Returns the host without the brackets of an IPv6 address. */
function hostOf(url: URL): string {
  return url.hostname.replace(/^\[|\]$/g, '');
}

function portOf(url: URL): string {
  return url.port || (url.protocol === 'https:' ? '443' : '80');
}
