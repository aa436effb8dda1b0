import type { AtomicRequest, Check, Write } from '@flotilla/client';
import * as z from 'zod';
import { limits } from '../limits.ts';
import {
  expectedVersion,
  expiryFields,
  incrementFields,
  keyFields,
  list,
  type Optional,
  object,
  optional,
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

export const atomicFields: { checks: Optional<Check[]>; writes: Optional<Write[]> } = {
  checks: optional(list(check, limits.transactionKeys), 'Conditions that must all hold.'),
  writes: optional(list(write, limits.transactionKeys), 'Applied together, or not at all.'),
};

/** Throws an `InvalidArgumentError` that names the invalid field. */
export function parseAtomicRequest(json: string): Required<AtomicRequest> {
  return { checks: [], writes: [], ...parseRequest(object(atomicFields), json) };
}
