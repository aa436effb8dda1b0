// A program for what 0.2.0 added. It is only compiled. Do not adapt it to a later version.
import type { BackupStore, Db, Lease, Tx, Watch } from '@flotilla/client';

function neverReleased({ token, signal, check }: Lease): Lease {
  return { token, signal, check, release: async () => {}, [Symbol.asyncDispose]: async () => {} };
}

function onlyPuts(watch: Watch): Watch {
  return {
    ready: watch.ready,
    async *[Symbol.asyncIterator]() {
      for await (const event of watch) if (event.type === 'put') yield event;
    },
  };
}

export function below(directory: string, store: BackupStore): BackupStore {
  return {
    write: (name, data) => store.write(directory + name, data),
    read: (name) => store.read(directory + name),
  };
}

export async function useClient(db: Db): Promise<void> {
  let lock = await db.lock('job', { ttl: 10_000 });
  lock = neverReleased(lock);
  let watch = db.watch({ prefix: 'user/' });
  watch = onlyPuts(watch);
  for await (const { key } of watch) {
    const remove = async (tx: Pick<Tx, 'check' | 'delete'>): Promise<void> => {
      tx.check(lock.check);
      tx.delete(key);
    };
    await db.transaction(remove);
    await remove({ check: () => {}, delete: () => {} });
  }
}
