import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Write } from '@flotilla/client';
import { type Context, together } from './context.ts';

const CALLERS = 30;
const KEYS = ['a', 'b', 'c'];

/** Abandons commits after a few ms, and then repeats or settles them. Each counter must equal the number of applied IDs. */
export async function requestIds({ db, random }: Context, signal: AbortSignal): Promise<void> {
  const prefix = `soak/requests/${random.below(1e9)}/`;
  const space = db.namespace(prefix);
  const limits = { timeout: 60_000, signal };
  const add = (by: number) => ({ writes: KEYS.map((key): Write => ({ type: 'increment', key, by })) });
  const answers = await together(CALLERS, async (caller) => {
    const options = { ...limits, applyOnce: true, requestId: String(caller) } as const;
    await sleep(random.below(200));
    await space
      .atomic(add(1), { ...options, signal: AbortSignal.timeout(random.below(20)) })
      .catch((error) => assert.equal(error.code, 'FLOTILLA_ABORTED', error.message));
    if (caller % 2 === 0) await space.atomic(add(1), options);
    const answer = await space.settle(options.requestId, limits);
    if (answer === 'applied') assert.equal((await space.atomic(add(1), options)).repeated, true);
    else await assert.rejects(space.atomic(add(1), options), { code: 'FLOTILLA_REQUEST_CANCELLED' });
    return answer;
  });
  const applied = answers.filter((answer) => answer === 'applied').length;
  const { increments } = await space.atomic(add(0), { ...limits, results: true });
  assert.deepEqual(
    increments.map(({ value }) => value),
    KEYS.map(() => applied),
  );
  await assert.rejects(space.increment('a', 1, { ...limits, max: 0 }), { current: applied });
  await assert.rejects(space.atomic(add(1), { requestId: '0' } as never), /need applyOnce/);
  await assert.rejects(space.deleteRange({ from: 'a', to: undefined } as never), /to is undefined/);
  // @ts-expect-error: it has one parameter.
  await assert.rejects(space.deleteRange({ prefix: '' }, { dryRun: true }), /too many arguments/);
  await assert.rejects(space.close({ drain: true }), /a namespace cannot be closed/);
  await space.deleteMany(KEYS, limits);
  // The receipts never expire.
  const receipts = { prefix: `flotilla/request/${prefix}`, ...limits };
  assert.equal(await db.ttl(`${receipts.prefix}0`, limits), Number.POSITIVE_INFINITY);
  await db.deleteRange(receipts);
}
