import { randomValue, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import type { Db } from '../../../packages/client/src/index.ts';
import { expectRecords, type Records } from '../compare/records.ts';
import type { Operation } from '../slices/generator.ts';

export type Workload = 'put' | 'get' | 'scan' | 'scanSnapshot' | 'openAndClose';

export interface WorkloadSettings {
  readonly clients: number;
  readonly keys: number;
  readonly writtenKeys: number;
}

export const PREFIX = 'item/';
const VALUE_BYTES = 128;

/** The keys have no hash tag, so every shard has some. */
export const records: Records = {
  name: 'snapshots',
  keyAt: (number) => `${PREFIX}${String(number).padStart(10, '0')}`,
  valueAt: () => randomValue(VALUE_BYTES),
};

/** The callers are assigned to the clients in turn. */
export function operationsOn(
  clients: readonly Db[],
  { keys, writtenKeys }: WorkloadSettings,
): Record<Workload, Operation> {
  const random = seededRandom(1);
  const clientOf = (caller: number): Db => clients[caller % clients.length] as Db;
  const readAll = async (scan: AsyncIterable<unknown>): Promise<void> => {
    let found = 0;
    for await (const _ of scan) found++;
    expectRecords(found, keys);
  };
  return {
    put(caller) {
      const number = random(writtenKeys);
      return clientOf(caller).put(records.keyAt(number), records.valueAt(number));
    },
    get: (caller) => clientOf(caller).get(records.keyAt(random(keys))),
    scan: (caller) => readAll(clientOf(caller).scan({ prefix: PREFIX })),
    async scanSnapshot(caller) {
      await using snapshot = await clientOf(caller).snapshot({ prefix: PREFIX });
      await readAll(snapshot.scan());
    },
    async openAndClose(caller) {
      await using snapshot = await clientOf(caller).snapshot({ prefix: PREFIX });
      expectRecords((await snapshot.get(records.keyAt(random(keys)))) ? 1 : 0, 1);
    },
  };
}
