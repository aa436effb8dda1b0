import { randomUUID } from 'node:crypto';
import { quote } from '@flotilla/base';
import { deleteRange } from '../../calls/delete-range.ts';
import { getMany } from '../../calls/many-keys.ts';
import type { Scope } from '../../calls/scope.ts';
import { get } from '../../calls/single-key.ts';
import { runAtomic } from '../../transactions/run.ts';
import { KeyRecord, textOf } from '../../values.ts';
import {
  CATALOGS,
  type Catalog,
  DEFINITION,
  type Definition,
  MIGRATIONS,
  type Migrations,
  POSITION,
} from '../layout.ts';
import { catalogOf, type Model } from '../model.ts';
import { firstKey } from '../reads.ts';
import type { PartitionName } from '../whole-partitions.ts';
import { modelIn } from './stored-model.ts';
import { buildPartition, firstFault, unbuiltIndexes } from './verify.ts';

/** No position of a build starts with this. */
const MARK = 'copy ';

/** `interrupted` has only what an earlier copy has left. `incomplete` lacks its definition for another reason. */
export type PartitionState = 'empty' | 'live' | 'interrupted' | 'incomplete';

/**
 * The steps that write a partition key by key. Meanwhile it has a mark in place of its position, and no definition, so clients
 * refuse it, also after an interruption.
 */
export class PartitionCopy {
  readonly name: PartitionName;
  /** The definition in the source, which `release` writes. */
  definition: Uint8Array | undefined;
  /** The definition that `look` has found. */
  former: KeyRecord | undefined;
  readonly #scope: Scope;
  readonly #prefix: string;
  readonly #mark = MARK + randomUUID();

  /** `root` is the scope in which the keys have `name`. */
  constructor(root: Scope, name: PartitionName) {
    this.name = name;
    this.#scope = { ...root, keys: root.keys.nested(name.namespace) };
    this.#prefix = textOf(name.prefix.subarray(name.namespace.length));
  }

  async look(): Promise<PartitionState> {
    const prefix = this.#prefix;
    const [definition, position] = await getMany(this.#scope, [prefix + DEFINITION, prefix + POSITION], {});
    this.former = definition;
    if (definition !== undefined) return 'live';
    if (position?.text().startsWith(MARK)) return 'interrupted';
    return (await firstKey(this.#scope, prefix, {})) === undefined ? 'empty' : 'incomplete';
  }

  /** Makes clients refuse the partition. Throws `ConflictError` if its definition has changed since `look`. */
  async hold(): Promise<void> {
    const key = this.#prefix + DEFINITION;
    const writes = [
      { type: 'delete', key },
      { type: 'put', key: this.#prefix + POSITION, value: this.#mark },
    ] as const;
    await runAtomic(this.#scope, { checks: [{ key, version: this.former?.version ?? 0 }], writes }, {});
  }

  /** Deletes all keys but the mark. */
  async clear(): Promise<void> {
    const scope = { ...this.#scope, keys: this.#scope.keys.nested(this.#prefix) };
    await deleteRange(scope, { to: POSITION }, true);
    await deleteRange(scope, { from: `${POSITION}\0` }, true);
  }

  /** Throws if the cluster identifies the records of the collection in another way. */
  async catalog(): Promise<Catalog> {
    const model = this.#model();
    return catalogOf(model, await get(this.#scope, CATALOGS + model.name, {}));
  }

  /** Describes a key that does not agree with the others. */
  async fault(): Promise<string | undefined> {
    const fault = await firstFault(this.#model(), this.#prefix, this.#record().json<Definition>(), {});
    return fault && `${quote(fault.key)}: ${fault.message}`;
  }

  /** Replaces the mark by the definition, if there is one. Throws `ConflictError` if anything else has taken the partition. */
  async release(): Promise<void> {
    const [key, position] = [this.#prefix + DEFINITION, this.#prefix + POSITION];
    const checks = [
      { key, version: 0 },
      { key: position, value: this.#mark },
    ];
    const puts = this.definition === undefined ? [] : [{ type: 'put', key, value: this.definition } as const];
    await runAtomic(this.#scope, { checks, writes: [...puts, { type: 'delete', key: position }] }, {});
  }

  /** Builds the indexes that the cluster has added since the source. Returns why that failed, and the migrations that it lacks. */
  async catchUp(): Promise<{ readonly failure: string | undefined; readonly migrations: readonly string[] }> {
    const catalog = await this.catalog();
    const isBuilt = unbuiltIndexes(catalog, this.#record().json<Definition>()).length === 0;
    const failure = isBuilt ? undefined : await buildPartition(this.#model(), this.#prefix, {});
    const done = new Map((await get(this.#scope, this.#prefix + MIGRATIONS, {}))?.json<Migrations>());
    return { failure, migrations: catalog.migrations.filter((name) => done.get(name) !== true) };
  }

  #record(): KeyRecord {
    const key = this.#prefix + DEFINITION;
    return new KeyRecord(key, this.#scope.keys.stored(key), this.definition as Uint8Array, 0, 0);
  }

  #model(): Model {
    return modelIn(this.#scope, this.name.collection, this.#record());
  }
}
