// A process of the service on etcd. All callers share one connection to the leader.
import { Etcd3, type IKeyValue, type IRequestOp, type ITxnResponse } from 'etcd3';
import { until } from '../../../../test/support/process/waits.ts';
import { accountKey, counterKey, orderKey, ordersPrefix, recordsOf } from '../keys.ts';
import { afterTransfer, batchesOf, type Service } from '../service.ts';
import { type ProcessSettings, serve } from '../workloads.ts';

const settings: ProcessSettings & { endpoints: string[] } = JSON.parse(process.argv[2] ?? '');
/** The default limit of the operations in a transaction. */
const LOAD_BATCH = 128;

async function connectToLeader(): Promise<Etcd3 | undefined> {
  for (const hosts of settings.endpoints) {
    const client = new Etcd3({ hosts });
    // A member refuses connections while it starts.
    const status = await client.maintenance.status().catch(() => undefined);
    if (status !== undefined && status.leader === status.header.member_id) return client;
    client.close();
  }
  return undefined;
}

const client = await until('a leader of etcd', connectToLeader);

const getOp = (key: string): IRequestOp => ({ request_range: { key: Buffer.from(key) } });
const putOp = (key: string, value: string): IRequestOp => ({
  request_put: { key: Buffer.from(key), value: Buffer.from(value) },
});
const recordsIn = ({ responses }: ITxnResponse): IKeyValue[] =>
  responses.flatMap(({ response_range }) => response_range.kvs);
const numberIn = ({ value }: IKeyValue): number => Number(value.toString());

async function read(keys: readonly string[]): Promise<IKeyValue[]> {
  return recordsIn(await client.kv.txn({ success: keys.map(getOp) }));
}

/** Reads, and then writes if nothing has changed. A failed comparison returns the new values, so a retry takes one round trip. */
async function update(
  keys: readonly string[],
  change: (values: number[]) => number[],
  others: readonly IRequestOp[] = [],
): Promise<void> {
  for (let records = await read(keys); ;) {
    const values = change(records.map(numberIn));
    const reply = await client.kv.txn({
      compare: records.map(({ key, mod_revision }) => ({
        key,
        target: 'Mod',
        result: 'Equal',
        mod_revision,
      })),
      success: [...keys.map((key, at) => putOp(key, `${values[at]}`)), ...others],
      failure: keys.map(getOp),
    });
    if (reply.succeeded) return;
    records = recordsIn(reply);
  }
}

async function textsUnder(prefix: string): Promise<string[]> {
  return (await client.getAll().prefix(prefix).exec()).kvs.map(({ value }) => value.toString());
}

const service: Service = {
  async load(customers) {
    for (const batch of batchesOf(recordsOf(customers), LOAD_BATCH))
      await client.kv.txn({ success: batch.map(([key, value]) => putOp(key, value)) });
  },
  get: async (order) => (await client.get(orderKey(order)).string()) ?? undefined,
  list: (customer) => textsUnder(ordersPrefix(customer)),
  put: (order, body) => client.put(orderKey(order)).value(body).exec(),
  transfer: (accounts) => update(accounts.map(accountKey), afterTransfer),
  balances: async (accounts) => (await read(accounts.map(accountKey))).map(numberIn),
  putAndCount: (order, body, counters) =>
    update(counters.map(counterKey), ([from = 0, to = 0]) => [from - 1, to + 1], [
      putOp(orderKey(order), body),
    ]),
  all: async (table) => (await textsUnder(`${table}/`)).map(Number),
};

await serve(service, settings);
