import { InvalidArgumentError } from '../errors.ts';
import { JsonCodec, orThrow } from '../json/codec.ts';
import { typeName } from '../options/check.ts';
import type { CallOptions } from '../promise-operations.ts';
import type { TransactionBuffer } from '../transactions/buffer.ts';
import { recordKey } from './address.ts';
import { changeCatalog } from './build.ts';
import { changedBy, replacement } from './changes.ts';
import { checkName, DEFINITION, MIGRATIONS, type Migrations } from './layout.ts';
import type { Model } from './model.ts';
import { BATCH_BYTES, recordsAfter, step, visitPartitions } from './partitions.ts';
import { encode, parseRecord } from './stored-form.ts';
import type { Work } from './work.ts';
import { find, writeRecord } from './write-record.ts';

/** Changes every record once. A batch commits together with its position, so any process can continue. */

const MIGRATIONS_MAX = 1_000;

interface Migration {
  readonly model: Model;
  readonly name: string;
  readonly change: (record: never) => unknown;
  readonly options: CallOptions;
}

/** Changes the next records of a partition. Returns their number, and whether it has finished. */
async function migrateBatch(
  tx: TransactionBuffer,
  { model, name, change, options }: Migration,
  prefix: string,
): Promise<{ readonly records: number; readonly isDone: boolean }> {
  const [definition, stored] = await tx.getMany([prefix + DEFINITION, prefix + MIGRATIONS]);
  const positions = new Map(stored?.json<Migrations>());
  const position = positions.get(name);
  if (definition === undefined || position === true) return { records: 0, isDone: true };
  // The former records need not pass the schema.
  const untyped = { codec: new JsonCodec(model.scope.keys, {}) };
  const writer = { tx, options };
  const { records, isLast } = await recordsAfter(tx, model, prefix, position);
  let reached = 0;
  for (const [id, record] of records) {
    if (tx.usage.bytes >= 2 * BATCH_BYTES) break;
    const address = { prefix, id };
    const key = recordKey(address);
    const { value, origin } = orThrow(await parseRecord(untyped, key, record));
    const text = await encode(untyped, key, changedBy(change, value, 'migrate'), origin());
    const draft = await replacement(model, address, text);
    if (draft.text !== record.text())
      await writeRecord(writer, model, address, await find(writer, model, address), draft);
    positions.set(name, id);
    reached++;
  }
  const isDone = isLast && reached === records.length;
  if (isDone) positions.set(name, true);
  tx.put(prefix + MIGRATIONS, JSON.stringify([...positions]));
  return { records: reached, isDone };
}

export async function migrate(
  model: Model,
  name: string,
  change: Migration['change'],
  work: Work,
): Promise<void> {
  checkName('a migration', name);
  if (typeof change !== 'function')
    throw new InvalidArgumentError(
      `migrate needs a function, not ${typeName(change)}: use migrate(name, (record) => ({ ...record, ...changes }))`,
    );
  const { options } = work;
  await changeCatalog(model, options, (catalog) => {
    if (catalog.migrations.includes(name)) return catalog;
    if (catalog.migrations.length < MIGRATIONS_MAX)
      return { ...catalog, migrations: [...catalog.migrations, name] };
    throw new InvalidArgumentError(
      `a collection can have ${MIGRATIONS_MAX} migrations: change the records with update()`,
    );
  });
  await visitPartitions(model, options, async ({ prefix, definition }, hasFailed) => {
    while (definition !== undefined && !hasFailed()) {
      const { records, isDone } = await step(model, options, (tx) =>
        migrateBatch(tx, { model, name, change, options }, prefix),
      );
      work.add(isDone ? 1 : 0, records);
      if (isDone) return;
    }
  });
}
