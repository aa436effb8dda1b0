import { quote } from '@flotilla/base';
import { type Db, InvalidArgumentError, LeaseLostError } from '@flotilla/client';
import * as z from 'zod';
import { httpLimits } from '../../limits.ts';
import { duration, object, optional, text, valueFields, wholeNumber } from '../../requests/fields.ts';
import { HttpError } from '../errors.ts';
import type { Exchange } from '../exchange.ts';
import { bytesReply, bytesShape, version } from '../replies.ts';
import { type Route, route } from './route.ts';

/** The caller renews its lock, so a dead caller loses it and a dead gateway loses none. */

type Lock = ReturnType<Db['detachedLock']>;
type Grant = NonNullable<Awaited<ReturnType<Lock['acquire']>>>;

const nameFields = {
  lock: optional(text, 'The name of a lock.'),
  election: optional(text, 'The name of an election.'),
  namespace: optional(text, 'The namespace in which native clients use this name.'),
};
const NAMES = ['lock', 'election'] as const;
const ttl = duration(2000, 2 ** 31 - 1).describe(
  'How long the lock lasts without a renewal: milliseconds, or a string like `10s`.',
);
const token = wholeNumber(1).meta({
  format: 'int64',
  description: 'The fencing token: higher than that of every earlier holder.',
});

function lockOf(
  db: Db,
  { lock, election, namespace = '' }: { [Name in keyof typeof nameFields]?: string },
): Lock {
  const view = db.namespace(namespace);
  return lock === undefined
    ? view.detachedLock('election', election as string)
    : view.detachedLock('lock', lock);
}

const grantSchema = z.object({
  token,
  validForMs: z
    .int()
    .describe('How long the caller may rely on the lock, counted from when it sent this request.'),
  check: z
    .object({ key: z.string(), createVersion: version })
    .describe('A check that makes an atomic request fail unless the lock is still held.'),
});

/** The caller cannot know how long the reply took, but it sent the request before the gateway received it. */
function grantReply(
  { storedKey }: Lock,
  grant: Grant,
  { receivedAtMs }: Exchange,
): z.output<typeof grantSchema> {
  return {
    token: grant.token,
    validForMs: Math.floor(grant.validUntilMs - receivedAtMs),
    check: { key: Buffer.from(storedKey).toString(), createVersion: grant.token },
  };
}

const acquire = route({
  name: 'lock',
  summary: 'Acquire a lock, or become the leader of an election',
  request: object(
    {
      ...nameFields,
      ttl,
      wait: optional(duration(0, httpLimits.lockWaitMs), 'How long to wait in the queue. Default: 0.'),
      ...valueFields('value', 'For an election: what the leader publishes.'),
    },
    NAMES,
  ),
  example: { lock: 'app/report', ttl: '10s', wait: '30s' },
  reply: grantSchema,
  async run(request, { db, quota, exchange }) {
    if (request.lock !== undefined && request.value !== undefined)
      throw new InvalidArgumentError('a lock has no value: omit it, or use an election');
    using _stream = quota.openStream();
    const lock = lockOf(db, request);
    const { value = '', wait = 0 } = request;
    const grant = await lock.acquire(value, wait, {
      ttl: request.ttl,
      signal: wait === 0 ? exchange.disconnected : exchange.interrupted,
    });
    if (grant !== undefined) return grantReply(lock, grant, exchange);
    const message = `${quote(request.lock ?? request.election)} was not granted, because it is held or has waiters, or the wait was too short: try again, or increase "wait"`;
    throw new HttpError(409, message, 'FLOTILLA_LOCKED', 'backoff');
  },
});

const renew = route({
  name: 'renew',
  summary: 'Extend a lock or a leadership',
  request: object({ ...nameFields, token, ttl }, NAMES),
  example: { lock: 'app/report', token: 17, ttl: '10s' },
  reply: grantSchema,
  async run(request, { db, exchange }) {
    const lock = lockOf(db, request);
    const grant = await lock.renew(request.token, request.ttl);
    if (grant !== undefined) return grantReply(lock, grant, exchange);
    throw new LeaseLostError(
      `token ${request.token} does not hold ${quote(request.lock ?? request.election)}: stop the work that it protects`,
    );
  },
});

const unlock = route({
  name: 'unlock',
  summary: 'Release a lock, or resign',
  request: object({ ...nameFields, token }, NAMES),
  example: { lock: 'app/report', token: 17 },
  reply: z.object({ released: z.boolean().describe('False if the token no longer held the lock.') }),
  run: async (request, { db }) => ({ released: await lockOf(db, request).release(request.token) }),
});

const leader = route({
  name: 'leader',
  summary: 'Read the leader of an election',
  request: object({ election: text.describe('The name of the election.'), namespace: nameFields.namespace }),
  example: { election: 'app/scheduler' },
  reply: z.object({ leader: z.object({ ...bytesShape('value'), token }).nullable() }),
  async run({ election, namespace = '' }, { db }) {
    const found = await db.namespace(namespace).election(election).leader();
    return {
      leader: found === undefined ? null : { ...bytesReply('value', found.value), token: found.token },
    };
  },
});

export const lockRoutes: readonly Route[] = [acquire, renew, unlock, leader];
