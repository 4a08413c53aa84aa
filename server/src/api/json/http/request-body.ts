import type { IncomingMessage } from 'node:http';
import { RequestError } from '@lockstep/client/internal/protocol';
import { GrowableBuffer } from '../../../io/growable-buffer.ts';
import { droppedBytesMax } from '../../http-headers.ts';
import type { ReceiveBudget } from '../../receive-budget.ts';

/** A strict UTF-8 decoder, which also strips a byte order mark. */
const decoder = new TextDecoder('utf-8', { fatal: true });

/**
 * @param unfinished counts the bytes of incomplete bodies across all connections.
 * @throws RequestError `request_too_large`, immediately if Content-Length exceeds
 * {@link droppedBytesMax}; `too_many_requests` if `unfinished` is full; `unsupported_media_type`
 * for a compressed or multipart body.
 */
export function readBody(
  request: IncomingMessage,
  bytesMax: number,
  unfinished: ReceiveBudget,
): Promise<Buffer> {
  const announced = Number(request.headers['content-length'] ?? 0);
  if (announced > droppedBytesMax) return Promise.reject(tooLarge(bytesMax));
  const unsupported = unsupportedFormat(request);
  if (unsupported !== undefined) return Promise.reject(unsupported);
  return new Promise((resolve, reject) => {
    const body = new GrowableBuffer();
    let bytes = 0;
    let refusal: RequestError | undefined;
    const take = (): Buffer => {
      unfinished.release(body.length);
      return body.take();
    };
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      unfinished.pace(request, chunk.length);
      if (bytes > bytesMax) refusal ??= tooLarge(bytesMax);
      else if (refusal === undefined && !unfinished.hold(chunk.length)) {
        refusal = new RequestError(
          'too_many_requests',
          'too many partially received request bodies are being buffered; try again',
        );
      }
      if (refusal === undefined) body.add(chunk);
      else take();
      if (bytes > droppedBytesMax) reject(refusal);
    });
    request.on('end', () => {
      if (refusal === undefined) resolve(take());
      else reject(refusal);
    });
    request.on('close', () => {
      take();
      // This is a no-op if 'end' has already settled the promise.
      reject(new RequestError('invalid_request', 'the request body is incomplete'));
    });
  });
}

/**
 * Returns an error for a compressed, multipart or partial body, whose raw bytes would otherwise be
 * stored as the value.
 */
function unsupportedFormat({ headers }: IncomingMessage): RequestError | undefined {
  if (headers['content-range'] !== undefined) {
    const sentence = 'Content-Range is not supported; send the whole value';
    return new RequestError('invalid_request', sentence);
  }
  const encoding = headers['content-encoding'] ?? 'identity';
  if (encoding.trim().toLowerCase() !== 'identity') {
    const sentence = `Content-Encoding ${JSON.stringify(encoding)} is not supported; send the body unencoded`;
    return new RequestError('unsupported_media_type', sentence);
  }
  if (!/^\s*multipart\/form-data/i.test(headers['content-type'] ?? '')) return undefined;
  const sentence =
    'form uploads are not supported; send the raw content, for example with curl -T FILE';
  return new RequestError('unsupported_media_type', sentence);
}

/**
 * Returns the text of a JSON body, without a byte order mark.
 * @throws RequestError `parse_error` if it is not UTF-8.
 */
export function jsonText(body: Buffer): string {
  try {
    return decoder.decode(body);
  } catch {
    const sentence = 'the request body is not valid UTF-8; send binary data as {"base64":"..."}';
    throw new RequestError('parse_error', sentence);
  }
}

export function tooLarge(bytesMax: number): RequestError {
  return new RequestError(
    'request_too_large',
    `the request body exceeds the limit of ${bytesMax} bytes`,
  );
}
