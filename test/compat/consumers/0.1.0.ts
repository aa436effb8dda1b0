// A program for 0.1.0. It is only compiled. Do not adapt it to a later version.
import {
  ConflictError,
  type ConnectOptions,
  connect,
  type Db,
  type KeyRecord,
  type WriteResult,
} from '@flotilla/client';
import { type TestCluster, testCluster } from '@flotilla/testkit';

const fake: Pick<Db, 'get' | 'put' | 'delete' | 'increment' | 'deleteRange' | 'close'> = {
  get: async () => undefined,
  put: async () => ({ version: 1 }),
  delete: async () => ({ version: 0 }),
  increment: async () => ({ version: 1, value: 1, text: '1' }),
  deleteRange: async () => ({ deleted: 0 }),
  close: async () => {},
};

async function* nonEmpty(records: AsyncIterable<KeyRecord>): AsyncGenerator<KeyRecord, void, undefined> {
  for await (const record of records) if (record.value.length > 0) yield record;
}

function ignoreConflict(error: unknown): WriteResult {
  if (error instanceof ConflictError) return { version: 0 };
  throw error;
}

export async function useClient(
  options: ConnectOptions = { endpoints: ['127.0.0.1:7401'] },
): Promise<number> {
  await using db = await connect(options);
  const put = db.put.bind(db);
  db.put = (key, value, options) => put(key, value, options).catch(ignoreConflict);
  db.close = fake.close;
  let result = await db.put('key', 'value');
  for await (const { version } of nonEmpty(db.scan({ prefix: 'user/' }))) result = { version };
  return result.version;
}

export function useTestKit(db: Db): Pick<TestCluster, 'client' | 'run' | 'advance'> {
  const cluster = testCluster({ seed: 1 });
  return { client: () => db, run: (program) => cluster.run(program), advance: async () => {} };
}
