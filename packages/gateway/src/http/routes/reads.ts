import { type Bytes, InvalidArgumentError, type KeyInfo, type KeyRecord, type Tx } from '@flotilla/client';
import * as z from 'zod';
import { httpLimits } from '../../limits.ts';
import {
  bytesFields,
  duration,
  flag,
  hex,
  keyFields,
  list,
  object,
  optional,
  text,
  wholeNumber,
} from '../../requests/fields.ts';
import {
  type BytesReply,
  bytesReply,
  bytesShape,
  type RecordReply,
  recordReply,
  recordSchema,
} from '../replies.ts';
import { type Route, route } from './route.ts';

/** Keys that are read together before their size is known. */
const STEP_KEYS = 16;

const levelFields = {
  read: optional(
    z.enum(['linearizable', 'follower', 'stale'], 'must be "linearizable", "follower" or "stale"'),
    'The consistency level. Default: `linearizable`.',
  ),
  maxAge: optional(duration(0), 'For a `stale` read: the maximum age of the result. Default: 5 s.'),
};

const rangeFields = {
  ...bytesFields('prefix', 'All keys with this prefix. Excludes `from` and `to`.'),
  ...bytesFields('from', 'The first key, inclusive.'),
  ...bytesFields('to', 'The end of the range, exclusive.'),
};

const get = route({
  name: 'get',
  summary: 'Read one key',
  request: object({ ...keyFields, ...levelFields }, 'key'),
  example: { key: 'app/mode' },
  reply: z.object({ record: recordSchema.nullable().describe('Null if the key is absent.') }),
  async run({ key, ...options }, { db }) {
    const record = await db.get(key, options);
    return { record: record === undefined ? null : recordReply(record) };
  },
});

async function readKeys(tx: Tx, keys: readonly Bytes[]): Promise<(KeyRecord | undefined)[]> {
  const records: (KeyRecord | undefined)[] = [];
  while (records.length < keys.length) {
    records.push(...(await tx.getMany(keys.slice(records.length, records.length + STEP_KEYS))));
    if (records.reduce((bytes, record) => bytes + (record?.value.length ?? 0), 0) > httpLimits.manyBytes)
      throw new InvalidArgumentError(
        `the values are over the limit of ${httpLimits.manyBytes} bytes: read fewer keys`,
      );
  }
  return records;
}

const getMany = route({
  name: 'get-many',
  summary: 'Read several keys at one instant',
  request: object(
    {
      keys: optional(list(text, httpLimits.manyKeys), 'The keys.'),
      keysHex: optional(list(hex, httpLimits.manyKeys), '`keys` in hexadecimal.'),
    },
    'keys',
  ),
  example: { keys: ['app/mode', 'app/visits'] },
  reply: z.object({
    records: z.array(recordSchema.nullable()).describe('In the order of the keys; null for an absent one.'),
  }),
  async run({ keys }, { db, quota, exchange: { disconnected: signal } }) {
    const records = await quota.bulk((timeout) =>
      db.transaction((tx) => readKeys(tx, keys), { timeout, signal }),
    );
    return { records: records.map((record) => (record === undefined ? null : recordReply(record))) };
  },
});

interface Page {
  records: RecordReply[];
  next: BytesReply<'after'> | null;
}

async function pageOf(found: AsyncIterable<KeyInfo | KeyRecord>, limit: number): Promise<Page> {
  const records: RecordReply[] = [];
  let bytes = 0;
  let last: Uint8Array | undefined;
  for await (const record of found) {
    bytes += record.keyBytes.length + ('value' in record ? record.value.length : 0);
    if (last !== undefined && (records.length === limit || bytes > httpLimits.pageBytes))
      return { records, next: bytesReply('after', last) };
    records.push(recordReply(record));
    last = record.keyBytes;
  }
  return { records, next: null };
}

const scan = route({
  name: 'scan',
  summary: 'Read one page of a range, in key order',
  request: object({
    ...rangeFields,
    ...bytesFields('after', 'Skips all keys up to and including this one, in scan order.'),
    limit: optional(
      wholeNumber(1, httpLimits.pageRecords),
      'The most records in the page. Default: the maximum.',
    ),
    reverse: optional(flag, 'Scans in descending order.'),
    keysOnly: optional(flag, 'Omits the values.'),
    withTtl: optional(flag, 'Adds `ttl` to each record that expires.'),
    ...levelFields,
  }),
  example: { prefix: 'app/', limit: 100 },
  reply: z.object({
    records: z.array(recordSchema),
    next: z
      .object(bytesShape('after'))
      .nullable()
      .describe('The field to add to the first request for the next page. Null at the end of the range.'),
  }),
  run: (
    { limit = httpLimits.pageRecords, keysOnly, ...range },
    { db, quota, exchange: { disconnected: signal } },
  ) =>
    quota.bulk((timeout) => {
      // One more record shows whether another page follows.
      const options = { ...range, limit: limit + 1, timeout, signal };
      return pageOf(keysOnly === true ? db.keys(options) : db.scan(options), limit);
    }),
});

const count = route({
  name: 'count',
  summary: 'Count the keys in a range',
  request: object({ ...rangeFields, ...levelFields }),
  example: { prefix: 'app/' },
  reply: z.object({ count: z.int().min(0) }),
  run: (range, { db, quota, exchange: { disconnected: signal } }) =>
    quota.bulk(async (timeout) => ({ count: await db.count({ ...range, timeout, signal }) })),
});

const ttl = route({
  name: 'ttl',
  summary: 'Read the remaining time to live of a key',
  request: object({ ...keyFields, ...levelFields }, 'key'),
  example: { key: 'app/session' },
  reply: z.object({
    exists: z.boolean(),
    ttl: z.number().nullable().describe('In milliseconds. Null if the key is absent or does not expire.'),
  }),
  async run({ key, ...options }, { db }) {
    const ms = await db.ttl(key, options);
    return { exists: ms !== undefined, ttl: Number.isFinite(ms) ? (ms as number) : null };
  },
});

export const readRoutes: readonly Route[] = [get, getMany, scan, count, ttl];
