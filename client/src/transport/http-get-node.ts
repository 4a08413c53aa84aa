import { request } from 'node:http';
import { request as requestTls } from 'node:https';
import { proxyFor } from './proxy-node.ts';
import { describeError, secureOptions } from './sockets-node.ts';
import type { HttpGet } from './transport.ts';

/**
 * Uses node:https because `fetch` does not support client certificates or custom certificate
 * authorities.
 */
export const httpGet: HttpGet = (url, { authorization, signal, tls }) =>
  new Promise((resolve, reject) => {
    const connect = proxyFor(url)?.connect;
    const asked = (url.startsWith('https:') ? requestTls : request)(url, {
      // Use a new connection and close it after the response.
      ...(connect === undefined ? { agent: false } : { createConnection: connect }),
      signal,
      headers: authorization === undefined ? {} : { authorization },
      ...(tls && secureOptions(tls)),
    });
    asked.on('response', (response) => {
      resolve({
        status: response.statusCode ?? 0,
        header: (name) => response.headers[name]?.toString() ?? null,
        body: response,
      });
    });
    asked.on('error', (error) => reject(new Error(describeError(error), { cause: error })));
    asked.end();
  });
