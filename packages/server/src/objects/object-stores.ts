import { setTimeout as sleep } from 'node:timers/promises';
import type { ObjectResult, ObjectStore } from '@flotilla/ports';
import { DirectoryDriver } from './directory-driver.ts';
import { type ObjectDriver, ObjectError } from './driver.ts';
import { parseS3Location } from './location.ts';

const TIMEOUT_MS = 10_000;
/** A request gets more time for its bytes, at 256 KiB/s. */
const BYTES_PER_MS_MIN = 262;
/** The longest waits between the attempts of a request. They are short, because a client may be waiting. */
const RETRY_DELAYS_MS = [20, 40, 80, 160, 320];

async function openDriver(destination: string): Promise<ObjectDriver> {
  try {
    const location = parseS3Location(destination, 'destination');
    if (location === undefined) return new DirectoryDriver(destination);
    // Loaded lazily, because the S3 client is large.
    const { S3Driver } = await import('./s3/s3-driver.ts');
    return new S3Driver(location);
  } catch (error) {
    throw new ObjectError('denied', (error as Error).message);
  }
}

/** Repeats a request after a temporary error, so that one failure does not discard the results of its whole batch. */
async function withRetries<T>(work: (signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      return await work(signal);
    } catch (error) {
      if (error instanceof ObjectError && error.kind !== 'unavailable') throw error;
    }
    await sleep((delayMs * (1 + Math.random())) / 2, undefined, { signal });
  }
  return work(signal);
}

/** Opens directories and `s3://` URLs as object stores. All attempts of a request share one time limit. */
export class ObjectStores {
  readonly #timeoutMs: number;
  /** Each function cancels a request in progress. */
  readonly #requests = new Set<() => void>();
  #isClosed = false;

  constructor(timeoutMs: number = TIMEOUT_MS) {
    this.#timeoutMs = timeoutMs;
  }

  open(destination: string): ObjectStore {
    const opening = openDriver(destination);
    // Each request reports the failure.
    opening.catch(() => {});
    return {
      put: (name, bytes, done) =>
        this.#request(bytes.length, done, async (signal) => (await opening).put(name, bytes, signal)),
      read: (name, offset, length, done) =>
        this.#request(length, done, async (signal) => {
          const bytes = await (await opening).read(name, offset, length, signal);
          if (bytes.length === length) return bytes;
          throw new ObjectError('missing', `the object has fewer than ${offset + length} bytes`);
        }),
      delete: (name, done) => this.#request(0, done, async (signal) => (await opening).delete(name, signal)),
      list: (prefix, after, done, token) =>
        this.#request(0, done, async (signal) => (await opening).list(prefix, after, signal, token)),
    };
  }

  /** Cancels all requests. Nothing calls back afterwards. */
  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#requests) cancel();
  }

  #request<T>(
    bytes: number,
    done: (result: ObjectResult<T>) => void,
    work: (signal: AbortSignal) => Promise<T>,
  ): void {
    if (this.#isClosed) return;
    const stop = new AbortController();
    const end = (): boolean => {
      clearTimeout(timer);
      return this.#requests.delete(cancel);
    };
    const cancel = (): void => {
      end();
      stop.abort();
    };
    // The signal alone would end neither a call of the file system nor the search for credentials.
    const limitMs = Math.round(this.#timeoutMs + bytes / BYTES_PER_MS_MIN);
    const timer = setTimeout(() => {
      cancel();
      done({ ok: false, kind: 'unavailable', message: `no response within ${limitMs} ms` });
    }, limitMs);
    this.#requests.add(cancel);
    withRetries(work, stop.signal).then(
      (value) => {
        if (end()) done({ ok: true, value });
      },
      (error: Error) => {
        const kind = error instanceof ObjectError ? error.kind : 'unavailable';
        if (end()) done({ ok: false, kind, message: error.message });
      },
    );
  }
}
