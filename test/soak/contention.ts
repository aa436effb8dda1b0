import assert from 'node:assert/strict';
import { type Activity, type Context, together } from './context.ts';

/** Transactions that all want the same keys. */

const CALLERS = 100;
const STOCK = 60;

async function contendedTransactions({ db }: Context): Promise<void> {
  await db.put('soak/contended', '0');
  let runs = 0;
  await together(CALLERS, (caller) =>
    db.transaction(async (tx) => {
      runs++;
      tx.put('soak/contended', `${Number((await tx.get('soak/contended'))?.text()) + 1}`);
      tx.put(`soak/contended/${caller}`, 'x');
    }),
  );
  assert.equal((await db.get('soak/contended'))?.text(), `${CALLERS}`);
  assert(runs <= 3 * CALLERS, `${CALLERS} transactions needed ${runs} runs`);
}

async function inventory({ db }: Context): Promise<void> {
  await db.putMany({ 'soak/stock': `${STOCK}`, 'soak/sold': '' });
  await together(CALLERS, () =>
    db
      .transaction(async (tx) => {
        tx.increment('soak/stock', -1, { min: 0 });
        tx.append('soak/sold', 'x');
      })
      .catch((error) => assert.equal(error.code, 'FLOTILLA_OUT_OF_RANGE', error.message)),
  );
  const [stock, sold] = await db.getMany(['soak/stock', 'soak/sold']);
  assert.deepEqual([stock?.text(), sold?.text().length], ['0', STOCK]);
}

export const contentionActivities: Readonly<Record<string, Activity>> = {
  'contended transactions': contendedTransactions,
  inventory,
};
