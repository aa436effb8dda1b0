import { ClosedError, type Db, type Tx } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import type { ApiCluster } from './api-cluster.ts';
import type { Step } from './traffic.ts';

const HOT = 'app/hot';
const CONTENDERS_PER_CLIENT = 4;
/** One optimistic run and one with a ticket. A move or a new leader can cause another. */
const MEAN_RUNS_MAX = 3;

async function readCount(from: Db | Tx): Promise<number> {
  return Number((await from.get(HOT))?.text() ?? 0);
}

/** A client whose connections close when it gets its ticket, as they do when its process is killed. */
async function crashWithTicket(db: Db): Promise<void> {
  let runs = 0;
  try {
    await db.transaction(async (tx) => {
      if (++runs > 1) await db.close();
      tx.put(HOT, `${await readCount(tx)}`);
    });
  } catch (error) {
    if (!(error instanceof ClosedError)) throw error;
  } finally {
    await db.close();
  }
}

/** All clients start several transactions on one key at once. Half of them also write a key of their own. */
export function hotKey(cluster: ApiCluster, clients: readonly Db[]): Step {
  let crashes = 0;
  return async (traffic, random) => {
    await cluster.sleep(random.below(400));
    const before = await traffic.call('a get', () => readCount(clients[0] as Db));
    let runs = 0;
    const contend = (db: Db, at: number): Promise<void> =>
      traffic.call('a transaction on a hot key', () =>
        db.transaction(async (tx) => {
          runs++;
          tx.put(HOT, `${(await readCount(tx)) + 1}`);
          if (at % 2 === 1) tx.increment(`app/orders/${at}`);
        }),
      );
    const calls = clients.flatMap((db) => new Array<Db>(CONTENDERS_PER_CLIENT).fill(db)).map(contend);
    const crash = random.chance(0.3) && crashWithTicket(cluster.client(`crash${++crashes}`, 'app').db);
    await Promise.allSettled([...calls, crash]);
    await Promise.all([...calls, crash]);
    const added = (await readCount(clients[0] as Db)) - before;
    // After a fault, a commit of an earlier step may arrive late.
    if (traffic.hasFaults ? added < calls.length : added !== calls.length)
      throw new CheckFailure('bank', `${calls.length} transactions added ${added} to ${HOT}`);
    if (!traffic.hasFaults && runs > MEAN_RUNS_MAX * calls.length)
      throw new CheckFailure('progress', `${calls.length} transactions on one key needed ${runs} runs`);
  };
}
