import { type GroupName, Reader, sameGroup, utf8Decode } from '@flotilla/base';
import { isStub } from '../tiering/stubs.ts';
import { copyOf, recordKeyOf, replicaOf } from './state-keys.ts';

const HASH_BYTES = 8;

/** A change of one record. */
export interface RecordChange {
  readonly shard: number;
  /** The generation of the copy that changed. */
  readonly generation: number;
  readonly key: string;
  /** Undefined for a deletion, whose versions are 0. */
  readonly value: string | undefined;
  readonly version: number;
  readonly createVersion: number;
}

/**
 * Derives the changes of records from the writes to a state store, independently of the code that emits watch events.
 *
 *   record: has expiry u8 · version u53 · createVersion u53 · [expiresAt u53] · value · hash u64
 */
export class RecordChanges {
  #changes: (RecordChange & { readonly group: GroupName })[] = [];

  /** Notes the write of a record. `stored` is undefined for a deletion. */
  written(stateKey: Uint8Array, existed: boolean, stored: Uint8Array | undefined): void {
    const group = replicaOf(stateKey)?.group;
    const record = group && recordKeyOf(group.gid, stateKey);
    if (group === undefined || record === undefined) return;
    const place = { group, shard: record.shard, generation: copyOf(stateKey), key: utf8Decode(record.name) };
    const deletion = { ...place, value: undefined, version: 0, createVersion: 0 };
    if (stored === undefined) {
      if (existed) this.#changes.push(deletion);
      return;
    }
    if (isStub(stored)) return;
    const from = new Reader(stored);
    const [expires, version, createVersion] = [from.bool(), from.u53(), from.u53()];
    if (expires) from.u53();
    // A new record in place of a stored one means that the old one had expired.
    if (existed && version === createVersion) this.#changes.push(deletion);
    this.#changes.push({
      ...place,
      value: utf8Decode(from.raw(from.remaining - HASH_BYTES)),
      version,
      createVersion,
    });
  }

  /** Returns the changes of the entry that the group has just applied. */
  take(group: GroupName): RecordChange[] {
    const changes = this.#changes.filter((change) => sameGroup(change.group, group));
    this.clear();
    return changes;
  }

  /** Called at each commit, because the records of a snapshot belong to no entry. */
  clear(): void {
    this.#changes = [];
  }
}
