import { request } from 'node:http';
import { request as requestTls } from 'node:https';
import { type Route, routeTo } from './proxy-node.ts';
import { describeError, secureOptions } from './sockets-node.ts';
import type { HttpGet, HttpGetOptions, HttpResponse } from './transport.ts';

export const httpGet: HttpGet = async (url, options) => {
  const route = routeTo(url);
  try {
    return await get(url, options, route);
  } catch (error) {
    route.failed();
    const other = routeTo(url);
    if (options.signal.aborted || other === route) throw error;
    return get(url, options, other);
  }
};

/**
 * Uses node:https because `fetch` does not support client certificates or custom certificate
 * authorities.
 */
function get(
  url: string,
  { authorization, signal, tls }: HttpGetOptions,
  { connect }: Route,
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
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
}
