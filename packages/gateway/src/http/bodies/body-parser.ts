import { once } from 'node:events';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { InvalidArgumentError, UnavailableError } from '@flotilla/client';
import PQueue from 'p-queue';
import { httpLimits } from '../../limits.ts';
import { shuttingDown } from '../errors.ts';
import type { Route } from '../routes/route.ts';
import { type ParseJob, type ParseResult, parseBody } from './parse-body.ts';

/** A large body can take half a second, so those are parsed in a worker thread: one at a time, the smallest first. */
export class BodyParser {
  readonly #queue = new PQueue({ concurrency: 1 });
  readonly #closed = new AbortController();
  /** Started when it is first needed. */
  #worker: Worker | undefined;

  /** Returns the request of the route, or a promise of it. */
  parse(route: Route, body: Buffer): unknown {
    if (body.length <= httpLimits.inlineBodyBytes) return parseBody(route, body);
    const job = { path: `/v1/${route.name}`, body };
    return this.#queue.add(() => this.#parseInWorker(job), { priority: -body.length });
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#worker?.terminate();
  }

  async #parseInWorker(job: ParseJob): Promise<unknown> {
    const { signal } = this.#closed;
    if (signal.aborted) throw shuttingDown();
    let result: ParseResult;
    try {
      this.#worker ??= new Worker(new URL(`body-worker${extname(import.meta.url)}`, import.meta.url), {
        resourceLimits: { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 16 },
      });
      this.#worker.postMessage(job);
      [result] = await once(this.#worker, 'message', { signal });
    } catch (cause) {
      this.#worker = undefined;
      const message = `the thread that parses large bodies has ended (${(cause as Error).message}): try again`;
      throw new UnavailableError(message, { cause });
    }
    if ('problem' in result) throw new InvalidArgumentError(result.problem);
    return result.request;
  }
}
