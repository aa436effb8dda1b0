import type { Db } from '@flotilla/client';
import { CheckFailure } from '../checkers/failure.ts';
import { type ApiCluster, pick } from './api-cluster.ts';
import type { Step } from './traffic.ts';

const ACCOUNTS = Array.from({ length: 6 }, (_, at) => `app/account/${at}`);
const LEASES = Array.from({ length: 4 }, (_, at) => `app/lease/${at}`);
const TTL_MS_MAX = 30;

/**
 * All clients start a transaction at once. Each reads the same records, which expire at about that time, and then either
 * transfers between two accounts or writes a key of its own.
 */
export function overlappingTransactions(cluster: ApiCluster, clients: readonly Db[]): Step {
  return async (traffic, random) => {
    const db = pick(random, clients);
    const leases = LEASES.filter(() => random.chance(0.7));
    const ttl = 1 + random.below(TTL_MS_MAX);
    await Promise.all(leases.map((key) => traffic.call('a put', () => db.put(key, 'held', { ttl }))));
    await cluster.sleep(random.below(2 * ttl));
    const transactions = clients.map((client, at) => {
      const from = pick(random, ACCOUNTS);
      const to = pick(random, ACCOUNTS);
      return traffic.call('a transaction', () =>
        client.transaction(async (tx) => {
          const [source, target] = await tx.getMany(from === to || at === 0 ? leases : [from, to, ...leases]);
          if (from === to || at === 0) {
            tx.put(`app/own/${at}`, 'written');
            return;
          }
          tx.put(from, `${Number(source?.text() ?? 0) - 1}`);
          tx.put(to, `${Number(target?.text() ?? 0) + 1}`);
        }),
      );
    });
    await Promise.all(transactions);
  };
}

export async function checkAccounts(db: Db): Promise<void> {
  const accounts = await db.transaction((tx) => tx.getMany(ACCOUNTS));
  const total = accounts.reduce((sum, account) => sum + Number(account?.text() ?? 0), 0);
  if (total !== 0) throw new CheckFailure('bank', `the accounts add up to ${total}, not to 0`);
}
