import { CorruptionError, concatBytes, must, putU53, Reader, type StoreId } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { isConflict, isProof, openBatch, type SignedBatch, type Statement, topicOf } from '@flotilla/wire';

export const WINDOW_BATCHES = 2_048;
/** Per topic and signer. Each statement is compared with those that are held, so more would cost quadratic time. */
const VERSIONS_MAX = 4;
/** Followed by a batch's position u16. The value is its sequence number u53 and its bytes. */
const PREFIX = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x21);
const END = Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x22);
const ALREADY_VERIFIED = { verify: (): boolean => true };

export interface HeldStatement {
  readonly statement: Statement;
  readonly batch: SignedBatch;
}

/** Called with statements of one key. */
type OnConflict = (earlier: HeldStatement, later: HeldStatement) => void;

/** A replica, and the key that signs for it. */
function signerOf({ statement, batch }: HeldStatement): string {
  return `${batch.publicKey} ${statement.raftId}`;
}

/** Verified batches, in memory by topic and signer, and in the state store by position. */
export class StatementWindow {
  readonly #stateStore: StateStore;
  readonly #byPosition: (readonly HeldStatement[])[] = [];
  /** The positions of each store's batches, the oldest first. */
  readonly #positions = new Map<StoreId, number[]>();
  readonly #free = new Set(Array.from({ length: WINDOW_BATCHES }, (_, position) => position));
  readonly #byTopic = new Map<string, Map<string, readonly HeldStatement[]>>();
  #next = 0;
  #unsaved = new Map<number, { readonly sequence: number; readonly bytes: Uint8Array }>();

  constructor(stateStore: StateStore) {
    this.#stateStore = stateStore;
  }

  /** Batches of other clusters are left from before a recovery. A corrupt block only shortens the window. */
  load(clusterId: string, onConflict: OnConflict): void {
    const stored: { readonly position: number; readonly sequence: number; readonly bytes: Uint8Array }[] = [];
    try {
      this.#stateStore.scan(PREFIX, END, (key, value) => {
        const position = ((key[PREFIX.length] ?? 0) << 8) | (key[PREFIX.length + 1] ?? 0);
        stored.push({
          position,
          sequence: new Reader(value).u53(),
          bytes: new Uint8Array(value.subarray(8)),
        });
        return true;
      });
    } catch (cause) {
      if (!(cause instanceof CorruptionError)) throw cause;
    }
    for (const { position, sequence, bytes } of stored.sort(
      (left, right) => left.sequence - right.sequence,
    )) {
      const batch = openBatch(bytes, ALREADY_VERIFIED);
      if (batch.clusterId === clusterId) this.#add(batch, onConflict, position);
      this.#next = sequence + 1;
    }
    this.#unsaved.clear();
  }

  about(topic: string): readonly HeldStatement[] {
    return [...(this.#byTopic.get(topic)?.values() ?? [])].flat();
  }

  /** Returns the statements of the batch that are new to the window. */
  add(batch: SignedBatch, onConflict: OnConflict): readonly Statement[] {
    return this.#add(batch, onConflict, undefined);
  }

  #add(batch: SignedBatch, onConflict: OnConflict, storedAt: number | undefined): readonly Statement[] {
    const added: HeldStatement[] = [];
    for (const statement of batch.statements) {
      const held = { statement, batch };
      const earlier = this.#versionsOf(held);
      if (
        earlier.some(
          (other) => isProof(statement, other.batch, batch) && !isConflict(other.statement, statement),
        )
      )
        continue;
      for (const other of earlier) if (isConflict(other.statement, statement)) onConflict(other, held);
      if (earlier.length >= VERSIONS_MAX) continue;
      this.#setVersions(held, [...earlier, held]);
      added.push(held);
    }
    if (added.length === 0) return [];
    const position = storedAt ?? this.#free.values().next().value ?? this.#evict();
    this.#free.delete(position);
    this.#byPosition[position] = added;
    const positions = this.#positions.get(batch.storeId) ?? [];
    positions.push(position);
    this.#positions.set(batch.storeId, positions);
    this.#unsaved.set(position, { sequence: this.#next++, bytes: batch.bytes });
    return added.map(({ statement }) => statement);
  }

  /** Writes the new batches. They become durable with the next flush. */
  save(failed: (cause: Error) => void): void {
    if (this.#unsaved.size === 0) return;
    for (const [position, { sequence, bytes }] of this.#unsaved) {
      const value = concatBytes(new Uint8Array(8), bytes);
      putU53(value, 0, sequence);
      this.#stateStore.put(Uint8Array.of(...PREFIX, position >> 8, position & 0xff), value);
    }
    this.#unsaved = new Map();
    this.#stateStore.commit((failure) => {
      if (failure !== undefined) failed(failure);
    });
  }

  /** Removes the oldest batch of the store that has the most, so that no store can displace those of the others. */
  #evict(): number {
    const most = [...this.#positions.values()].reduce((left, right) =>
      right.length > left.length ? right : left,
    );
    const position = must(most.shift(), 'the window is full');
    for (const held of this.#byPosition[position] ?? []) this.#forget(held);
    return position;
  }

  #forget(held: HeldStatement): void {
    const rest = this.#versionsOf(held).filter((other) => other !== held);
    this.#setVersions(held, rest);
  }

  #versionsOf(held: HeldStatement): readonly HeldStatement[] {
    return this.#byTopic.get(topicOf(held.statement))?.get(signerOf(held)) ?? [];
  }

  #setVersions(held: HeldStatement, versions: readonly HeldStatement[]): void {
    const topic = topicOf(held.statement);
    const bySigner = this.#byTopic.get(topic) ?? new Map<string, readonly HeldStatement[]>();
    if (versions.length === 0) bySigner.delete(signerOf(held));
    else bySigner.set(signerOf(held), versions);
    if (bySigner.size === 0) this.#byTopic.delete(topic);
    else this.#byTopic.set(topic, bySigner);
  }
}
