import { webcrypto } from 'node:crypto';
import type { Db } from '../db.ts';
import type { Write } from '../transactions/types.ts';
import type { Bytes, KeyRecord } from '../values.ts';
import { adapterError, type CallError } from './errors.ts';
import { type Change, type Key, rangeUnder, type StoredRange, startsWith } from './shared.ts';

/** Values that are stored in parts. See decision 209, and "Adapters" in docs/internals/formats.md. */

/** The size of the largest record. */
export const PART_BYTES = 1_048_576;
export const VALUE_BYTES_MAX: number = 32 * PART_BYTES;
/** Starts each reference, and each reserved key after the adapter's prefix. It is not valid UTF-8. */
export const MARKER: Buffer = Buffer.from('\xff\xffflotilla-parts-7c1e9b52d4a6f803/', 'latin1');

const REFERENCE = /^(\{[0-9a-f]{32}\}\d{1,8}) (\d{1,8}) (expiring|permanent)$/;
const LEASE_VALUE = 'upload';
const LEASE_TTL_MS = 300_000;
const OWNERS_PER_STEP = 64;

/** What the key of a large value holds. */
export interface Reference {
  /** The upload's ID in braces, and the number of the value within the upload. */
  readonly id: string;
  readonly length: number;
  readonly isExpiring: boolean;
}

/** Parses a value that has the form of a reference. Only an owner record proves that it is one. */
export function referenceIn(value: Uint8Array | undefined): Reference | undefined {
  if (value === undefined || !startsWith(value, MARKER)) return undefined;
  const [, id, length, kind] = REFERENCE.exec(Buffer.from(value).toString('latin1', MARKER.length)) ?? [];
  return id === undefined ? undefined : { id, length: Number(length), isExpiring: kind === 'expiring' };
}

export function writeOf({ key, value, ttl }: Change<Bytes>): Write {
  if (value === undefined) return { type: 'delete', key };
  return ttl === undefined ? { type: 'put', key, value } : { type: 'put', key, value, ttl };
}

/** The reserved keys under the prefix of one adapter. */
export class Parts {
  readonly range: StoredRange;
  readonly #db: Db;
  readonly #prefix: Buffer;

  constructor(db: Db, prefix: string) {
    this.#db = db;
    this.#prefix = Buffer.from(prefix);
    this.range = rangeUnder(Buffer.concat([this.#prefix, MARKER]));
  }

  /** Uploads the values of `large`, and then commits their references together with `others`. */
  async commit(large: readonly Change<Bytes>[], others: readonly Change<Bytes>[]): Promise<void> {
    const upload = `{${webcrypto.randomUUID().replaceAll('-', '')}}`;
    const lease = this.#leaseKey(upload);
    const writes = others.map(writeOf);
    await this.#db.put(lease, LEASE_VALUE, { ttl: LEASE_TTL_MS });
    try {
      for (const [at, change] of large.entries()) writes.push(await this.#upload(upload + at, change));
      await this.#writeWithLease(lease, writes);
    } finally {
      // Afterwards, a write with an unknown outcome can no longer apply. If this fails, the lease expires.
      await this.#db.delete(lease).catch(() => {});
    }
  }

  async isOwner(key: Uint8Array, { id }: Reference): Promise<boolean> {
    const owner = await this.#db.get(this.#ownerKey(id));
    return owner !== undefined && this.#keyIn(owner).equals(key);
  }

  /** Returns undefined if a part is missing. */
  async read({ id, length }: Reference): Promise<Uint8Array | undefined> {
    const value = new Uint8Array(length);
    for (let at = 0; at < length; at += PART_BYTES) {
      const part = await this.#db.get(this.#partKey(id, at / PART_BYTES));
      if (part?.value.length !== Math.min(PART_BYTES, length - at)) return undefined;
      value.set(part.value, at);
    }
    return value;
  }

  /** Deletes the values that no key can refer to any more. Counts those in use, and those still being uploaded. */
  async deleteUnused(): Promise<{ used: number; uploading: number }> {
    const counts = { used: 0, uploading: 0 };
    const prefix = this.#ownerKey('');
    const examine = async (owner: KeyRecord): Promise<void> => {
      const id = Buffer.from(owner.keyBytes).toString('latin1', prefix.length);
      const key = this.#keyIn(owner);
      if (await this.#refersTo(key, id)) counts.used++;
      else if (await this.#db.exists(this.#leaseKey(id))) counts.uploading++;
      else await this.#deleteUnlessCommitted(key, id);
    };
    const owners: KeyRecord[] = [];
    for await (const owner of this.#db.scan({ prefix }))
      if (owners.push(owner) === OWNERS_PER_STEP) await Promise.all(owners.splice(0).map(examine));
    await Promise.all(owners.map(examine));
    return counts;
  }

  async #deleteUnlessCommitted(key: Key, id: string): Promise<void> {
    // This write ends the lease whatever the clocks say. The read after it is therefore final.
    await this.#db.delete(this.#leaseKey(id));
    if (await this.#refersTo(key, id)) return;
    await this.#db.deleteRange({ prefix: this.#partKey(id, '') });
    await this.#db.delete(this.#ownerKey(id));
  }

  async #refersTo(key: Key, id: string): Promise<boolean> {
    return referenceIn((await this.#db.get(key))?.value)?.id === id;
  }

  /** Returns the write that makes the value visible. */
  async #upload(id: string, { key, value, ttl }: Change<Bytes>): Promise<Write> {
    const bytes = typeof value === 'string' ? Buffer.from(value) : (value as Uint8Array);
    const lease = this.#leaseKey(id);
    const renewal = { key: lease, value: LEASE_VALUE, ttl: LEASE_TTL_MS };
    const owner = { key: this.#ownerKey(id), value: Buffer.from(key).subarray(this.#prefix.length), ttl };
    await this.#writeWithLease(lease, [writeOf(owner)]);
    for (let at = 0; at < bytes.length; at += PART_BYTES) {
      const part = {
        key: this.#partKey(id, at / PART_BYTES),
        value: bytes.subarray(at, at + PART_BYTES),
        ttl,
      };
      await this.#writeWithLease(lease, [part, renewal].map(writeOf));
    }
    const remaining = ttl === undefined ? undefined : Math.min(ttl, (await this.#db.ttl(owner.key)) ?? 0);
    if (remaining === 0) return { type: 'delete', key };
    const text = `${id} ${bytes.length} ${ttl === undefined ? 'permanent' : 'expiring'}`;
    return writeOf({ key, value: Buffer.concat([MARKER, Buffer.from(text)]), ttl: remaining });
  }

  async #writeWithLease(lease: Key, writes: readonly Write[]): Promise<void> {
    await this.#db
      .atomic({ checks: [{ key: lease, value: LEASE_VALUE }], writes })
      .catch((cause: CallError) => {
        if (cause.code !== 'FLOTILLA_CONFLICT') throw cause;
        const message =
          'the upload of a large value paused for 5 minutes, or its parts were deleted: write it again';
        throw adapterError('FLOTILLA_DEADLINE', 'backoff', message, { cause });
      });
  }

  #keyIn(owner: KeyRecord): Buffer {
    return Buffer.concat([this.#prefix, owner.value]);
  }

  #ownerKey(id: string): Buffer {
    return this.#reserved(`owner/${id}`);
  }

  #leaseKey(id: string): Buffer {
    return this.#reserved(`data/${id.slice(0, id.indexOf('}') + 1)}`);
  }

  #partKey(id: string, index: number | ''): Buffer {
    return this.#reserved(`data/${id}/${index}`);
  }

  #reserved(name: string): Buffer {
    return Buffer.concat([this.range.from, Buffer.from(name)]);
  }
}
