import { maxHeaderSize, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import { httpLimits } from '../limits.ts';
import { HttpError, reportOf } from './errors.ts';
import type { Exchange } from './exchange.ts';

const TIMEOUT = 'ERR_HTTP_REQUEST_TIMEOUT';

function refusalOf(code: string): HttpError {
  if (code === 'HPE_HEADER_OVERFLOW')
    return new HttpError(431, `the headers are over the limit of ${maxHeaderSize} bytes: send fewer`);
  if (code !== TIMEOUT)
    return new HttpError(400, `the request is not valid HTTP/1.1 (${code}): correct the client`);
  const message = `the request did not arrive within ${httpLimits.transferMs / 1000} s: send it again`;
  return new HttpError(408, message, 'FLOTILLA_DEADLINE', 'backoff');
}

/**
 * Answers what Node.js cannot parse. Node.js itself would reset the connection of a client that is still sending. It
 * reports each further piece of input as another error.
 */
export function refuseConnection(
  { code = '' }: NodeJS.ErrnoException,
  socket: Duplex,
  open: Exchange | undefined,
): void {
  if (socket.writableEnded) return;
  // The client would take the refusal for the reply to an earlier request, which may have been applied.
  if (!socket.writable || open?.request.complete === true || open?.response.headersSent === true) {
    socket.destroy();
    return;
  }
  const error = refusalOf(code);
  const json = `${JSON.stringify({ error: reportOf(error) })}\n`;
  const head = [
    `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}`,
    'content-type: application/json',
    `content-length: ${json.length}`,
    'connection: close',
  ];
  socket.end(`${head.join('\r\n')}\r\n\r\n${json}`);
  // After a timeout, the parser would still accept the rest of the request.
  if (code === TIMEOUT) socket.destroy();
  else setTimeout(() => socket.destroy(), httpLimits.lingerMs).unref();
}
