import { addAbortListener, once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { type Db, UnavailableError, type WatchEvent, type WatchOptions } from '@flotilla/client';
import * as z from 'zod';
import { httpLimits } from '../../limits.ts';
import { bytesFields, flag, keyFields, object, optional, text } from '../../requests/fields.ts';
import { shuttingDown } from '../errors.ts';
import { bytesReply, bytesShape, version } from '../replies.ts';
import { SharedField } from '../shared-field.ts';
import { type Call, type Route, route } from './route.ts';

/** The JSON of an event without its key and values. */
const EVENT_BYTES = 64;
/** Checks within `unconfirmedMs`. They are counted, so that a pause of the gateway does not end its watches. */
const CHECKS = 6;

type Watch = ReturnType<Db['polledWatch']>;

const eventSchema = z.object({
  type: z.enum(['put', 'delete']),
  ...bytesShape('key'),
  ...bytesShape('value'),
  ...bytesShape('previous'),
  previousLost: z.literal(true).optional().describe('The previous value was cold and has been lost.'),
  version,
});

function isLarge(bytes: Uint8Array | undefined): bytes is Uint8Array {
  return bytes !== undefined && bytes.length > httpLimits.pieceBytes;
}

function hasLargeValue({ value, previous }: WatchEvent): boolean {
  return isLarge(value) || isLarge(previous);
}

/** Omits large values. */
function eventReply(event: WatchEvent): z.output<typeof eventSchema> {
  return {
    type: event.type,
    ...bytesReply('key', event.keyBytes),
    ...(!isLarge(event.value) && bytesReply('value', event.value)),
    ...(!isLarge(event.previous) && bytesReply('previous', event.previous)),
    previousLost: event.previousLost,
    version: event.version,
  };
}

/** The events before a failure are sent first. The next `take` throws again. */
function takeUnlessFailed(watch: Watch): WatchEvent | undefined {
  try {
    return watch.take();
  } catch {
    return undefined;
  }
}

/** Takes the events of one line. Only the last can have a large value. */
function takeBatch(watch: Watch): WatchEvent[] {
  const events: WatchEvent[] = [];
  for (let bytes = 0; bytes < httpLimits.lineBytes;) {
    const event = events.length === 0 ? watch.take() : takeUnlessFailed(watch);
    if (event === undefined) break;
    events.push(event);
    if (hasLargeValue(event)) break;
    bytes += EVENT_BYTES + event.keyBytes.length + (event.value?.length ?? 0) + (event.previous?.length ?? 0);
  }
  return events;
}

/**
 * Sends the events of a watch as lines. A watch of the client holds a megabyte or more while its reader accepts nothing. If
 * many do, some are ended, and are started again from their cursors when their readers continue.
 */
class EventStream {
  readonly #options: WatchOptions;
  readonly #isOnce: boolean;
  readonly #call: Call;
  /** Covers the events that have been written. */
  #cursor: string | undefined;
  /** Ends the current watch of the client. */
  #current = new AbortController();
  #heartbeat: NodeJS.Timeout | undefined;
  #isComplete = false;
  /** Every event that has arrived has been written. */
  #isWaiting = false;
  #isInLine = false;
  #failedChecks = 0;

  constructor(options: WatchOptions, isOnce: boolean, call: Call) {
    this.#options = options;
    this.#isOnce = isOnce;
    this.#call = call;
    this.#cursor = options.cursor;
  }

  async run(): Promise<void> {
    const { interrupted: signal } = this.#call.exchange;
    using _stream = this.#call.quota.openStream();
    using _listener = addAbortListener(signal, () => this.#current.abort());
    try {
      while (!this.#isComplete) {
        if (signal.aborted) throw shuttingDown();
        if (this.#failedChecks >= CHECKS)
          throw new UnavailableError(
            'this gateway no longer receives all changes from the cluster: resume from the last cursor, at another gateway if there is one',
          );
        this.#current = new AbortController();
        await this.#follow(this.#current.signal);
      }
    } finally {
      clearInterval(this.#heartbeat);
      this.#current.abort();
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { db, exchange } = this.#call;
    const watch = db.polledWatch(
      { ...this.#options, cursor: this.#cursor, signal },
      httpLimits.watchBufferBytes,
    );
    this.#cursor = await watch.ready;
    using _checks = this.#checkProgress(watch);
    if (this.#heartbeat === undefined) this.#begin();
    while (!signal.aborted) {
      if (exchange.response.writableNeedDrain) await this.#untilDrained(exchange.interrupted);
      else await this.#sendNext(watch);
      // Other streams and requests run between two lines.
      await setImmediate();
    }
  }

  /** The client retries indefinitely, and heartbeats would keep the reader from changing to a gateway that works. */
  #checkProgress(watch: Watch): Disposable {
    let { confirmedAtMs } = watch;
    return setInterval(() => {
      const isStuck = this.#isWaiting && watch.confirmedAtMs === confirmedAtMs;
      confirmedAtMs = watch.confirmedAtMs;
      this.#failedChecks = isStuck ? this.#failedChecks + 1 : 0;
      if (this.#failedChecks >= CHECKS) this.#current.abort();
    }, httpLimits.unconfirmedMs / CHECKS);
  }

  async #untilChanged(watch: Watch): Promise<void> {
    this.#isWaiting = true;
    await watch.changed();
    this.#isWaiting = false;
  }

  #begin(): void {
    this.#heartbeat = setInterval(() => {
      const isIdle = !this.#isInLine && this.#call.exchange.response.writableLength === 0;
      if (isIdle && !this.#isComplete) this.#endLine(this.#lineOf([]));
    }, httpLimits.heartbeatMs);
    if (!this.#isOnce || this.#options.cursor === undefined) this.#endLine(this.#lineOf([]));
  }

  async #untilDrained(signal: AbortSignal): Promise<void> {
    const { response } = this.#call.exchange;
    using _stall = this.#call.quota.capacity.stall(this.#current);
    // `run` reports the abort.
    await once(response, 'drain', { signal }).catch(() => {});
  }

  /** Sends a line, or waits for a change if no event has arrived. */
  async #sendNext(watch: Watch): Promise<void> {
    const events = takeBatch(watch);
    const last = events.at(-1);
    if (last === undefined) return this.#untilChanged(watch);
    this.#cursor = last.cursor;
    // Earlier events must not keep their replies in memory while the reader is slow.
    const line = this.#lineOf(events.splice(0));
    if (!hasLargeValue(last)) return this.#endLine(line);
    const lastFieldEnd = line.lastIndexOf('}],"cursor":');
    this.#isInLine = true;
    this.#call.exchange.write(Buffer.from(line.slice(0, lastFieldEnd)));
    await this.#sendLargeValues(last);
    this.#endLine(line.slice(lastFieldEnd));
  }

  /** A gateway that stops completes the line too. */
  async #sendLargeValues(event: WatchEvent): Promise<void> {
    const { exchange } = this.#call;
    using held = new DisposableStack();
    const fields = (['value', 'previous'] as const).flatMap((name) => {
      const bytes = event[name];
      if (!isLarge(bytes)) return [];
      const field = SharedField.acquire(name, bytes, exchange.budget, exchange);
      return held.adopt(field, () => field.release(exchange));
    });
    for (const { json } of fields) {
      for (let at = 0; at < json.length && !exchange.response.destroyed; at += httpLimits.pieceBytes) {
        await setImmediate();
        if (exchange.response.writableNeedDrain) await this.#untilDrained(exchange.disconnected);
        exchange.write(json.subarray(at, at + httpLimits.pieceBytes));
      }
    }
  }

  #lineOf(events: readonly WatchEvent[]): string {
    return JSON.stringify({ events: events.map(eventReply), cursor: this.#cursor });
  }

  #endLine(text: string): void {
    this.#call.exchange.write(Buffer.from(`${text}\n`));
    this.#isInLine = false;
    this.#heartbeat?.refresh();
    this.#isComplete = this.#isOnce;
    if (this.#isComplete) this.#current.abort();
  }
}

export const watchRoute: Route = route({
  name: 'watch',
  summary: 'Stream the changes of a key or prefix',
  request: object(
    {
      ...keyFields,
      ...bytesFields('prefix', 'All keys with this prefix. The empty prefix matches every key.'),
      cursor: optional(
        text,
        'Resumes after this cursor, from a watch with the same key or prefix and `previous`.',
      ),
      previous: optional(flag, 'Adds to each event the value that it replaced or deleted.'),
      once: optional(
        flag,
        'Sends one line: the next batch after `cursor`, or without one the starting cursor.',
      ),
    },
    ['key', 'prefix'],
  ),
  example: { prefix: 'app/', once: true },
  isStream: true,
  reply: z.object({
    events: z.array(eventSchema).describe('Empty in the first line, and after 10 s without a change.'),
    cursor: z.string().describe('Resumes the watch after this line, at any gateway.'),
  }) as z.ZodType,
  run: ({ once: isOnce = false, ...options }, call) =>
    new EventStream(options as WatchOptions, isOnce, call).run(),
});
