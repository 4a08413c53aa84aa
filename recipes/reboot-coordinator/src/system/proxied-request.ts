import type { IncomingMessage } from 'node:http';
import { routeTo } from '@lockstep/client/internal/node';
import { type HttpRequest, httpRequest, reasonOf } from './http-request.ts';

/**
 * Sends a request through the proxy or directly, as the client would. If that fails, tries the
 * other route.
 */
export async function requestByRoute(url: URL, request: HttpRequest): Promise<IncomingMessage> {
  const route = routeTo(url.href);
  try {
    return await httpRequest(url, { ...request, connect: route.connect });
  } catch (error) {
    route.failed();
    const other = routeTo(url.href);
    if (request.signal.aborted || other === route) throw error;
    return httpRequest(url, { ...request, connect: other.connect }).catch((second: unknown) => {
      other.failed();
      throw new Error(`${reasonOf(error)}; ${reasonOf(second)}`);
    });
  }
}
