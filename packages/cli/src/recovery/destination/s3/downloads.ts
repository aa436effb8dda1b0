import { GetObjectCommand, type S3Client, S3ServiceException } from '@aws-sdk/client-s3';
import type { ObjectName } from '@flotilla/server/internal/s3-absent-key';
import { type Range, RangeMismatch, rangeOf } from '@flotilla/server/s3';

const MIB = 1024 * 1024;
/** The range of a file that gets no share of the read-ahead. A restore reads up to 264 files at once. */
const RANGE_BYTES = MIB;
const AHEAD_RANGE_BYTES = 4 * MIB;
const AHEAD_RANGES_PER_FILE = 4;
/** For all files together. */
const AHEAD_RANGES_MAX = 8;

function changed(): RangeMismatch {
  return new RangeMismatch('the file changed during the download');
}

/** Reads objects in ranges, so that no connection idles while a restore waits for the cluster. */
export class Downloads {
  readonly #client: S3Client;
  readonly #signal: AbortSignal | undefined;
  /** Ranges that were requested ahead and have not been consumed. */
  #ahead = 0;

  constructor(client: S3Client, signal: AbortSignal | undefined) {
    this.#client = client;
    this.#signal = signal;
  }

  async *read(object: ObjectName): AsyncGenerator<Uint8Array> {
    const stop = new AbortController();
    const signal = AbortSignal.any(this.#signal === undefined ? [stop.signal] : [stop.signal, this.#signal]);
    let at = 0;
    let first: Omit<Range, 'bytes'> | undefined;
    const next = async (count: number): Promise<Uint8Array> => {
      const from = at;
      at += count;
      const { bytes, ...version } = await this.#request(object, from, count, signal);
      if (first === undefined) at = bytes.length;
      first ??= version;
      if (version.total !== first.total || version.etag !== first.etag) throw changed();
      return bytes;
    };
    const hasMore = (): boolean => first === undefined || at < first.total;
    const queue: Promise<Uint8Array>[] = [];
    try {
      yield await next(RANGE_BYTES);
      while (hasMore() || queue.length > 0) {
        while (hasMore() && queue.length < AHEAD_RANGES_PER_FILE && this.#ahead < AHEAD_RANGES_MAX) {
          const range = next(AHEAD_RANGE_BYTES);
          // A failure is thrown when its range is due.
          range.catch(() => {});
          queue.push(range);
          this.#ahead++;
        }
        yield await (queue[0] ?? next(RANGE_BYTES));
        if (queue.shift() !== undefined) this.#ahead--;
      }
    } finally {
      this.#ahead -= queue.length;
      stop.abort();
    }
  }

  async #request(object: ObjectName, at: number, count: number, abortSignal: AbortSignal): Promise<Range> {
    const command = new GetObjectCommand({ ...object, Range: `bytes=${at}-${at + count - 1}` });
    let range: Range = { bytes: new Uint8Array(), total: 0, etag: undefined };
    // The SDK's attempt ends with the headers. This step extends it to the body, so that the retries cover both.
    command.middlewareStack.add(
      (send) => async (request) => {
        const result = await send(request);
        range = await rangeOf(result.output, at, count);
        return result;
      },
      { step: 'finalizeRequest', priority: 'low' },
    );
    try {
      await this.#client.send(command, { abortSignal });
    } catch (error) {
      if (!(error instanceof S3ServiceException) || error.$metadata.httpStatusCode !== 416) throw error;
      // An empty object has no range.
      if (at > 0) throw changed();
    }
    return range;
  }
}
