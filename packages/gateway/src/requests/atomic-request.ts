import { type AtomicRequest, type Check, type Db, InvalidArgumentError, type Write } from '@flotilla/client';
import * as z from 'zod';
import { limits } from '../limits.ts';
import {
  duration,
  expectedVersion,
  expiryFields,
  flag,
  incrementFields,
  keyFields,
  list,
  type Optional,
  object,
  optional,
  text,
  ttl,
  valueFields,
} from './fields.ts';
import { parseRequest } from './parse.ts';

/** The JSON form of an atomic request, for `flotilla txn` and the HTTP API. */

const check = object(
  {
    ...keyFields,
    version: optional(expectedVersion, 'The key has this version. 0 means that it is absent.'),
    createVersion: optional(expectedVersion, 'The key was created at this version.'),
    ...valueFields('value', 'The key has this value.'),
  },
  'key',
  ['version', 'createVersion', 'value'],
) as z.ZodType<Check>;

const valued = { ...keyFields, ...valueFields('value', 'The value: at most 1 MiB.') };

const write: z.ZodType<Write> = z.discriminatedUnion(
  'type',
  [
    object({ type: z.literal('put'), ...valued, ttl }, 'key', 'value'),
    object({ type: z.literal('delete'), ...keyFields }, 'key'),
    object({ type: z.literal('append'), ...valued, ...expiryFields }, 'key', 'value'),
    object({ type: z.literal('increment'), ...keyFields, ...incrementFields, ...expiryFields }, 'key'),
  ],
  {
    error: ({ code }) =>
      code === 'invalid_union'
        ? 'must be "put", "delete", "append" or "increment"'
        : 'expected an object, as in {"type": "put", "key": "a", "value": "1"}',
  },
);

interface AtomicFields extends Partial<AtomicRequest> {
  readonly requestId?: string;
  readonly requestTtl?: number;
  readonly results?: boolean;
}

export const requestTtl: Optional<number> = optional(
  duration(3_600_000),
  'How long the cluster remembers the ID; at least one hour. By default the ID never expires.',
);

const atomicFields: { checks: Optional<Check[]>; writes: Optional<Write[]> } = {
  checks: optional(list(check, limits.transactionKeys), 'Conditions that must all hold.'),
  writes: optional(list(write, limits.transactionKeys), 'Applied together, or not at all.'),
};

export const atomicRequest: z.ZodType<AtomicFields> = object({
  ...atomicFields,
  requestId: optional(
    text,
    'Requests with the same ID are applied once. With access control, it starts with a granted prefix.',
  ),
  requestTtl,
  results: optional(flag, 'Returns the results of the increments, of which there can then be at most 100.'),
});

/** Throws an `InvalidArgumentError` that names the invalid field. */
export function parseAtomicRequest(json: string): AtomicFields & Required<AtomicRequest> {
  return { checks: [], writes: [], ...parseRequest(atomicRequest, json) };
}

/** Commits a parsed request, at most once if it has an ID. */
export async function commitAtomicRequest(
  db: Db,
  { checks = [], writes = [], results = false, requestId, ...options }: AtomicFields,
): Promise<{ committed: true; repeated: boolean; increments: string[] }> {
  if (requestId === undefined && options.requestTtl !== undefined)
    throw new InvalidArgumentError('"requestTtl" needs a "requestId": add one');
  const { repeated, increments } = await db.atomic(
    { checks, writes },
    requestId === undefined ? { results } : { ...options, applyOnce: true, requestId, results },
  );
  return { committed: true, repeated, increments: increments.map((each) => each.text) };
}
