import assert from 'node:assert/strict';
import { type Context, together } from './context.ts';
import { useOwnWrites } from './own-writes.ts';

const PREFIX = 'soak/seats/';
const CALLERS = 4;

/**
 * Each transaction counts the keys of a prefix, and stores that number under a new key. Two of them write no common key, so only
 * the detection of phantoms keeps their numbers distinct.
 */
async function takeSeats({ db, scale }: Context, signal: AbortSignal): Promise<void> {
  const limits = { timeout: 60_000, signal };
  const rounds = Math.ceil(2 * scale);
  const audit = async (): Promise<number> => {
    const seats = await db.transaction((tx) => tx.scan({ prefix: PREFIX }).toArray(), limits);
    const numbers = seats.map((seat) => Number(seat.text())).sort((left, right) => left - right);
    assert.deepEqual(numbers, [...numbers.keys()]);
    return numbers.length;
  };
  await db.transaction(async (tx) => {
    for await (const { key } of tx.keys({ prefix: PREFIX })) tx.delete(key);
  }, limits);
  await together(CALLERS, async (caller) => {
    for (let round = 0; round < rounds; round++) {
      await db.transaction(async (tx) => {
        const taken = await tx.keys({ prefix: PREFIX }).toArray();
        tx.put(`${PREFIX}${caller}-${round}`, `${taken.length}`);
      }, limits);
      await audit();
    }
  });
  assert.equal(await audit(), CALLERS * rounds);
}

/** Only with several groups do commits leave intents. The second run meets moving shards. */
export async function scanningTransactions(context: Context, signal: AbortSignal): Promise<void> {
  const { deployment } = context;
  await deployment.flotilla('join', '2', '--stores', 's2,s3,s4', '--wait');
  const run = async (): Promise<void> => {
    await useOwnWrites(context, signal);
    await takeSeats(context, signal);
  };
  await run();
  await Promise.all([deployment.flotilla('leave', '2', '--wait'), run()]);
}
