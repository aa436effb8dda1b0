/**
 * The memory that the event loop shares with the read threads. A slot holds the reads of one batch, or a part of them. The
 * threads take one read at a time from each slot in turn, so a small batch does not wait for a large one.
 */

export const SLOTS = 64;
export const SLOT_READS = 64;
export const SLOT_BYTES: number = 256 * 1024;

/** The numbers that describe a read. `descriptor` is -1 if the table is not open. The thread fills in `ms`. */
export const ReadField = { table: 0, descriptor: 1, offset: 2, bytes: 3, dataAt: 4, ms: 5 } as const;
const FIELD_COUNT = 6;

export interface ReadSlots {
  /** Changes whenever a slot is filled. Idle threads wait on it. */
  readonly signal: Int32Array;
  /** By slot: the reads that no thread has taken, and those that have not ended. */
  readonly untaken: Int32Array;
  readonly unfinished: Int32Array;
  readonly fields: Float64Array;
  readonly data: Uint8Array;
}

/** The pages of a slot take no memory until it is used. */
export function createSlots(): ReadSlots {
  return {
    signal: new Int32Array(new SharedArrayBuffer(4)),
    untaken: new Int32Array(new SharedArrayBuffer(4 * SLOTS)),
    unfinished: new Int32Array(new SharedArrayBuffer(4 * SLOTS)),
    fields: new Float64Array(new SharedArrayBuffer(8 * FIELD_COUNT * SLOT_READS * SLOTS)),
    data: new Uint8Array(new SharedArrayBuffer(SLOT_BYTES * SLOTS)),
  };
}

export function fieldsAt(slot: number, read: number): number {
  return FIELD_COUNT * (slot * SLOT_READS + read);
}
