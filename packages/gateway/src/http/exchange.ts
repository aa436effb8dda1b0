import { isUtf8 } from 'node:buffer';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { AbortedError } from '@flotilla/client';
import { httpLimits } from '../limits.ts';
import type { BufferBudget, Holder } from '../server/buffer-budget.ts';
import { HttpError, headersOf, reportOf, shuttingDown, statusOf } from './errors.ts';

/** Counted for each piece of a body in addition to its contents. */
const CHUNK_BYTES = 256;

function tooLarge(): HttpError {
  return new HttpError(413, `the body is over the limit of ${httpLimits.bodyBytes} bytes: split the request`);
}

/** One request and its reply. What is partly received or not yet sent counts towards the budget. */
export class Exchange implements Holder {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** On the monotonic clock that the client uses too. */
  readonly receivedAtMs: number = performance.now();
  readonly #budget: BufferBudget;
  /** Created on demand, because most requests need none. */
  #ended: AbortController | undefined;
  #isStopping = false;
  #stallTimer: NodeJS.Timeout | undefined;

  constructor(request: IncomingMessage, response: ServerResponse, budget: BufferBudget) {
    this.request = request;
    this.response = response;
    this.#budget = budget;
    response.on('close', () => {
      budget.remove(this);
      clearTimeout(this.#stallTimer);
      this.#ended?.abort();
    });
  }

  /** Aborts when the caller has disconnected or the gateway stops. */
  get signal(): AbortSignal {
    this.#ended ??= new AbortController();
    if (this.#isStopping || this.response.destroyed) this.#ended.abort();
    return this.#ended.signal;
  }

  /** Ends a wait or a stream, and closes the connection after the reply. */
  stop(): void {
    const { request, response } = this;
    this.#isStopping = true;
    if (response.headersSent) response.once('finish', () => request.socket.destroySoon());
    else response.setHeader('connection', 'close');
    this.#ended?.abort();
  }

  evict(): void {
    this.response.destroy();
  }

  /** After a refusal, the rest of the body is discarded. Many clients read no reply before they have sent it all. */
  readBody(): Promise<string> {
    const { request } = this;
    return new Promise((resolve, reject) => {
      if (Number(request.headers['content-length']) > httpLimits.bodyBytes) throw tooLarge();
      const chunks: Buffer[] = [];
      let bytes = 0;
      const onClose = (): void => reject(new HttpError(400, 'the connection was closed'));
      const takeChunks = (): Buffer[] => {
        request.off('data', onData).off('end', onEnd).off('close', onClose);
        this.#budget.remove(this);
        return chunks.splice(0);
      };
      const onData = (chunk: Buffer): void => {
        chunks.push(chunk);
        bytes += chunk.length;
        this.#hold(bytes + CHUNK_BYTES * chunks.length);
        if (bytes <= httpLimits.bodyBytes) return;
        takeChunks();
        reject(tooLarge());
      };
      const onEnd = (): void => {
        const body = Buffer.concat(takeChunks());
        if (isUtf8(body)) resolve(body.toString().replace(/^\ufeff/, ''));
        else
          reject(
            new HttpError(
              400,
              'the body is not UTF-8: convert it, and use keyHex and valueHex for binary data',
            ),
          );
      };
      if (request.destroyed) onClose();
      else request.on('data', onData).on('end', onEnd).on('close', onClose);
    });
  }

  reply(status: number, body: unknown, headers?: Readonly<Record<string, string>>): void {
    const json = `${JSON.stringify(body)}\n`;
    this.response.writeHead(status, {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(json),
      'x-content-type-options': 'nosniff',
      ...headers,
    });
    this.response.end(json);
    this.#countUnsent();
  }

  /** Sends one line of a stream. */
  writeLine(line: unknown): void {
    const { response } = this;
    if (!response.headersSent) {
      response.writeHead(200, {
        'content-type': 'application/x-ndjson',
        'x-content-type-options': 'nosniff',
        // Proxies must pass each line on at once.
        'cache-control': 'no-store, no-transform',
        'x-accel-buffering': 'no',
      });
    }
    response.write(Buffer.from(`${JSON.stringify(line)}\n`), () => this.#countUnsent());
    this.#countUnsent();
  }

  /** Reports an error as the reply, or as the last line of a stream. */
  fail(cause: unknown): void {
    if (this.response.destroyed) return;
    const error = cause instanceof AbortedError && cause.outcome === 'not-applied' ? shuttingDown() : cause;
    const body = { error: reportOf(error) };
    if (this.response.headersSent) {
      this.writeLine(body);
      this.response.end();
    } else {
      this.reply(statusOf(error), body, headersOf(error));
    }
  }

  #hold(bytes: number): void {
    if (bytes === 0 || this.response.destroyed) this.#budget.remove(this);
    else this.#budget.update(this, bytes);
  }

  #countUnsent(): void {
    const bytes = this.response.destroyed ? 0 : this.response.writableLength;
    clearTimeout(this.#stallTimer);
    if (bytes > 0) this.#stallTimer = setTimeout(() => this.evict(), httpLimits.transferMs).unref();
    this.#hold(bytes);
  }
}
