import { isDeepStrictEqual } from 'node:util';
import { quote } from '@flotilla/base';
import { getMany } from '../../calls/many-keys.ts';
import { scan } from '../../calls/ranges.ts';
import type { CallOptions } from '../../promise-operations.ts';
import type { TransactionBuffer } from '../../transactions/buffer.ts';
import type { KeyRecord } from '../../values.ts';
import { changeCatalog, follow } from '../build.ts';
import { BuildFailure } from '../build-partition.ts';
import { CATALOGS, DEFINITION, type Definition, ENTRIES, POSITION, RECORDS, spanOf } from '../layout.ts';
import { catalogOf, definitionOf, type Model } from '../model.ts';
import { BATCH_BYTES, step, visitPartitions } from '../partitions.ts';
import { partitionScope, transactionReads } from '../reads.ts';
import { Work } from '../work.ts';
import { type Fault, faultsOfEntries, faultsOfRecords, type Keyed, type Subject } from './faults.ts';

/**
 * Verifies and repairs a collection while others write. Plain reads find the suspects, and never conflict with a writer. A
 * transaction then examines them again, so a write between two reads is not taken for a fault.
 */

const KEYS_PER_BATCH = 250;
/** A transaction has room for the longest entries of this many records in all indexes. */
const SUSPECTS_PER_STEP = 16;

interface Finding extends Omit<Fault, 'fix'> {
  readonly isRepaired: boolean;
}

export interface Inspection {
  readonly model: Model;
  readonly work: Work;
  readonly repairs: boolean;
  /** The key of a finding includes the namespace. */
  readonly report: (finding: Finding) => Promise<void>;
}

type Examine = (subject: Subject, keys: Keyed) => Promise<Fault[]>;

async function* batchesOf(
  model: Model,
  prefix: string,
  part: string,
  options: CallOptions,
): AsyncGenerator<Keyed> {
  let batch: [string, KeyRecord][] = [];
  let bytes = 0;
  for await (const record of scan(partitionScope(model.scope, prefix), { ...spanOf(part), ...options })) {
    bytes += record.value.length;
    if (batch.push([record.key, record]) < KEYS_PER_BATCH && bytes < BATCH_BYTES) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

function subjectOf(model: Model, prefix: string, definition: Definition, options: CallOptions): Subject {
  const scope = partitionScope(model.scope, prefix);
  return { model, prefix, definition, getMany: (keys) => getMany(scope, keys, options) };
}

/** Returns a fault of a partition that nobody writes, as it would be with this definition. */
export async function firstFault(
  model: Model,
  prefix: string,
  definition: Definition,
  options: CallOptions,
): Promise<Fault | undefined> {
  const subject = subjectOf(model, prefix, definition, options);
  for (const part of [RECORDS, ENTRIES])
    for await (const batch of batchesOf(model, prefix, part, options)) {
      const [fault] = await (part === RECORDS ? faultsOfRecords : faultsOfEntries)(subject, batch);
      if (fault !== undefined) return fault;
    }
  return undefined;
}

/** Examines keys at one instant. A repair takes them in turn, so that a record sees the unique entry of the one before. */
async function confirm(
  tx: TransactionBuffer,
  { model, repairs }: Inspection,
  prefix: string,
  examine: Examine,
  keys: readonly string[],
): Promise<Fault[]> {
  const reads = transactionReads(tx, model.scope, prefix);
  const [stored, ...records] = await reads.getMany([DEFINITION, ...keys]);
  if (stored === undefined) return [];
  const subject = { model, prefix, definition: definitionOf(model, stored), getMany: reads.getMany };
  const present = keys.flatMap((key, at) => (records[at] === undefined ? [] : [[key, records[at]] as const]));
  const faults = await examine(subject, present);
  if (!repairs) return faults;
  const repaired: Fault[] = [];
  for (const each of present)
    for (const fault of await examine(subject, [each])) {
      repaired.push(fault);
      const { fix } = fault;
      if (fix?.id !== undefined) tx.put(prefix + fix.key, fix.id);
      else if (fix !== undefined) tx.delete(prefix + fix.key);
    }
  return repaired;
}

function tell(
  { model, report }: Inspection,
  prefix: string,
  fault: Fault,
  isRepaired: boolean,
): Promise<void> {
  const { kind, key, message } = fault;
  return report({ kind, key: model.scope.keys.describe(prefix + key), message, isRepaired });
}

async function inspectKeys(inspection: Inspection, subject: Subject, part: string): Promise<void> {
  const { model, work, repairs } = inspection;
  const { prefix } = subject;
  const examine = part === RECORDS ? faultsOfRecords : faultsOfEntries;
  for await (const batch of batchesOf(model, prefix, part, work.options)) {
    const suspects = [...new Set((await examine(subject, batch)).map(({ key }) => key))];
    while (suspects.length > 0) {
      const keys = suspects.splice(0, SUSPECTS_PER_STEP);
      for (const fault of await step(model, work.options, (tx) =>
        confirm(tx, inspection, prefix, examine, keys),
      ))
        await tell(inspection, prefix, fault, repairs && fault.fix !== undefined);
    }
    work.add(0, part === RECORDS ? batch.length : 0);
  }
}

/** An index that the catalog is building or dropping can be in any state. */
export function unbuiltIndexes(catalog: Definition, { indexes }: Definition): string[] {
  return catalog.indexes
    .filter((index) => index.state === 'ready' && !indexes.some((other) => isDeepStrictEqual(index, other)))
    .map(({ name }) => name);
}

interface State {
  readonly definition: Definition;
  readonly isIncomplete: boolean;
  readonly unbuilt: readonly string[];
  /** The indexes that the catalog does not know. */
  readonly extra: readonly string[];
}

/** Returns undefined for an empty partition. A repair gives an incomplete one a definition, in which no index is ready. */
async function stateOf(
  tx: TransactionBuffer,
  { model, repairs }: Inspection,
  prefix: string,
): Promise<State | undefined> {
  const [record, stored] = await tx.getMany([CATALOGS + model.name, prefix + DEFINITION]);
  const { migrations: _, ...catalog } = catalogOf(model, record);
  if (stored !== undefined) {
    const definition = definitionOf(model, stored);
    const extra = definition.indexes
      .map(({ name }) => name)
      .filter((name) => !catalog.indexes.some((index) => index.name === name));
    return { definition, isIncomplete: false, unbuilt: unbuiltIndexes(catalog, definition), extra };
  }
  const keys = await Array.fromAsync(transactionReads(tx, model.scope, prefix).scan({ limit: 1 }));
  if (keys.length === 0) return undefined;
  // The build starts by deleting all entries.
  const definition: Definition = {
    ...catalog,
    indexes: catalog.indexes.map((index) => ({ ...index, state: 'dropping' })),
  };
  if (repairs) {
    tx.put(prefix + DEFINITION, JSON.stringify(definition));
    tx.delete(prefix + POSITION);
  }
  return { definition, isIncomplete: true, unbuilt: [], extra: [] };
}

/** Gives a partition the indexes of the catalog. Returns why a record cannot enter one. */
export async function buildPartition(
  model: Model,
  prefix: string,
  options: CallOptions,
): Promise<string | undefined> {
  try {
    await follow(model, prefix, new Work('repair', options), true, () => false);
    return undefined;
  } catch (error) {
    if (error instanceof BuildFailure) return error.message;
    throw error;
  }
}

async function inspectPartition(inspection: Inspection, prefix: string): Promise<void> {
  const { model, work, repairs } = inspection;
  const state = await step(model, work.options, (tx) => stateOf(tx, inspection, prefix));
  if (state === undefined) return;
  const { definition, isIncomplete, unbuilt, extra } = state;
  // A wrong entry goes first, because it can hold the place of a unique one.
  if (repairs || !isIncomplete)
    for (const part of [ENTRIES, RECORDS])
      await inspectKeys(inspection, subjectOf(model, prefix, definition, work.options), part);
  if (isIncomplete || unbuilt.length > 0) {
    const failure = repairs ? await buildPartition(model, prefix, work.options) : undefined;
    const what = isIncomplete
      ? 'the partition has keys but no definition, as during a load, restore or range delete'
      : `the partition has not built ${unbuilt.map((name) => quote(name)).join(', ')}`;
    const message = failure === undefined ? what : `the partition cannot build its indexes: ${failure}`;
    const kind = isIncomplete ? 'no-definition' : 'other-indexes';
    await tell(inspection, prefix, { kind, key: DEFINITION, message }, repairs && failure === undefined);
  }
  for (const name of extra) {
    const message = `the catalog has no index ${quote(name)}: remove it with drop-index, or declare it and call buildIndexes()`;
    await tell(inspection, prefix, { kind: 'other-indexes', key: DEFINITION, message }, false);
  }
  work.add(1, 0);
}

export async function inspectCollection(inspection: Inspection): Promise<void> {
  const { model, work, repairs } = inspection;
  // A build needs the catalog.
  if (repairs) await changeCatalog(model, work.options, (catalog) => catalog);
  await visitPartitions(model, work.options, ({ prefix }) => inspectPartition(inspection, prefix));
}
