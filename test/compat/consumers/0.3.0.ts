// A program for what 0.3.0 added. It is only compiled. Do not adapt it to a later version.
import type { Db, JsonView, StandardSchema, Tx } from '@flotilla/client';
import { type InstrumentOptions, instrument } from '@flotilla/client/otel';

const schema: StandardSchema<number> = {
  '~standard': { version: 1, validate: (value) => ({ value: Number(value) }) },
};

function readOnly(tx: Tx): Tx {
  return {
    get: (key) => tx.get(key),
    getMany: (keys) => tx.getMany(keys),
    peekMany: (keys) => tx.peekMany(keys),
    async *scan(range) {
      yield* tx.scan(range);
    },
    check: (check) => tx.check(check),
    put: () => {},
    delete: () => {},
    increment: () => {},
    append: () => {},
  };
}

export async function useView(db: Db): Promise<Pick<JsonView<number>, 'get' | 'put'>> {
  const stock = db.json('stock/', { schema });
  let record = await db.transaction((tx) => stock.in(readOnly(tx)).get('a'));
  record ??= { key: 'a', keyBytes: Uint8Array.of(97), version: 1, createVersion: 1, value: 0 };
  return { get: async () => record, put: async () => ({ version: 1 }) };
}

export function useTelemetry(isEnabled: boolean, options: InstrumentOptions = { recordKeys: true }): void {
  let start = instrument;
  if (!isEnabled) start = () => ({ disable: () => {} });
  start(options).disable();
}
