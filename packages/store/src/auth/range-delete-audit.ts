import {
  binaryText,
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  prefixEnd,
  utf8Decode,
  utf8Encode,
} from '@flotilla/base';
import type { LogFields } from '@flotilla/ports';

/** A range delete has ended at a store when none of its commands has run for this long. */
const QUIET_MS = 1_000;
/** One that continues reports its count at this interval. */
const REPORT_MS = 10_000;

/** One command of a range delete. All its commands have the same `end`, and the first in each shard has its `start`. */
export interface RangeCommand {
  readonly start: Uint8Array;
  /** Empty if the range has no end. */
  readonly end: Uint8Array;
  /** The command deletes nothing. The client then deletes the keys by name. */
  readonly isProbe: boolean;
}

/** Must be called once, with the number of keys that a command deleted, or with undefined if its outcome is unknown. */
export type CountDeleted = (count: number | undefined) => void;

type Client = { readonly identity: string; readonly from: string };

interface Deletion {
  readonly client: Client;
  readonly range: RangeCommand;
  pending: number;
  /** Since the last record. */
  deleted: number;
  result: 'ok' | 'unknown';
  activeAtMs: number;
  reportedAtMs: number;
}

interface Sinks {
  /** Returns false if the record exceeds the rate limit. */
  readonly started: (record: LogFields & Client) => boolean;
  readonly counted: (record: LogFields) => void;
}

function field(name: string, bytes: Uint8Array): LogFields {
  const text = utf8Decode(bytes);
  return equalBytes(utf8Encode(text), bytes) ? { [name]: text } : { [`${name}Hex`]: bytes.toHex() };
}

function detailsOf({ start, end, isProbe }: RangeCommand): LogFields {
  const bounds = equalBytes(prefixEnd(start) ?? EMPTY_BYTES, end)
    ? field('prefix', start)
    : { ...field('from', start), ...(end.length > 0 && field('to', end)) };
  return isProbe ? { ...bounds, keepLocks: true } : bounds;
}

/**
 * Combines the commands of a range delete into two records: one before any key is deleted, and
 * one with the count. Only recorded deletes are tracked, so the rate limit bounds their number.
 */
export class RangeDeleteAudit {
  readonly #sinks: Sinks;
  readonly #now: () => number;
  /** By client and end of the range, with descending starts. */
  readonly #open = new Map<string, Deletion[]>();

  constructor(sinks: Sinks, now: () => number) {
    this.#sinks = sinks;
    this.#now = now;
  }

  /** Keeps the bytes of `range`. */
  add(client: Client, range: RangeCommand): CountDeleted {
    const subject = `${client.identity} ${client.from} ${binaryText(range.end)}`;
    const open = this.#open.get(subject) ?? [];
    const last = open.at(-1);
    if (!range.isProbe && last !== undefined && compareBytes(last.range.start, range.start) <= 0)
      return this.#track(last);
    if (!this.#sinks.started({ ...client, details: detailsOf(range) }) || range.isProbe) return () => {};
    const nowMs = this.#now();
    const deletion: Deletion = {
      client,
      range,
      pending: 0,
      deleted: 0,
      result: 'ok',
      activeAtMs: nowMs,
      reportedAtMs: nowMs,
    };
    this.#open.set(subject, [...open, deletion]);
    return this.#track(deletion);
  }

  tick(): void {
    const nowMs = this.#now();
    const isActive = ({ pending, activeAtMs }: Deletion): boolean =>
      pending > 0 || nowMs - activeAtMs < QUIET_MS;
    for (const [subject, open] of this.#open) {
      for (const each of open)
        if (!isActive(each) || nowMs - each.reportedAtMs >= REPORT_MS) this.#report(each);
      if (open.some(isActive)) this.#open.set(subject, open.filter(isActive));
      else this.#open.delete(subject);
    }
  }

  #track(deletion: Deletion): CountDeleted {
    deletion.pending++;
    return (count) => {
      deletion.pending--;
      deletion.activeAtMs = this.#now();
      if (count === undefined) deletion.result = 'unknown';
      else deletion.deleted += count;
    };
  }

  #report(deletion: Deletion): void {
    const { client, range, result, deleted } = deletion;
    this.#sinks.counted({ ...client, result, details: { ...detailsOf(range), deleted } });
    deletion.deleted = 0;
    deletion.result = 'ok';
    deletion.reportedAtMs = this.#now();
  }
}
