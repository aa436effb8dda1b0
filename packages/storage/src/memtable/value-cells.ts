import { EMPTY_BYTES } from '@flotilla/base';

const CHUNK_BITS = 18;
const CHUNK_BYTES = 1 << CHUNK_BITS;
/** Log2 of the cell size granularity, which lets values of similar length reuse a cell. */
const GRAIN_BITS = 4;
/** Longer values are allocated separately. */
const SHARED_BYTES_MAX = CHUNK_BYTES / 16;

/**
 * Off-heap storage for the values of a memtable or the record cache, addressed by cell number and length. A
 * freed cell is reused for the next value of its size. There is no compaction, because the owner eventually
 * frees all cells at once.
 */
export class ValueCells {
  /** Allocated memory, including freed cells. */
  bytes = 0;
  readonly #chunks: Uint8Array[] = [];
  /** The buffers of the chunks, cached because reading `buffer` is a runtime call. */
  readonly #buffers: ArrayBuffer[] = [];
  /** Where the next new cell begins, counted over all chunks. */
  #end = 0;
  /** Freed cells by their size in grains. */
  #free: (number[] | undefined)[] = [];
  #large: Uint8Array[] = [];

  /** Copies the value, and returns its cell. */
  add(value: Uint8Array): number {
    if (value.length > SHARED_BYTES_MAX) {
      this.bytes += value.length;
      return this.#large.push(new Uint8Array(value)) - 1;
    }
    const grains = grainsOf(value.length);
    const cell = this.#free[grains]?.pop() ?? this.#allocate(grains << GRAIN_BITS);
    (this.#chunks[cell >>> CHUNK_BITS] as Uint8Array).set(value, cell & (CHUNK_BYTES - 1));
    return cell;
  }

  /** Returns a view of a cell, which is valid until the cell is freed. */
  view(cell: number, length: number): Uint8Array {
    if (length > SHARED_BYTES_MAX) return this.#large[cell] as Uint8Array;
    return new Uint8Array(
      this.#buffers[cell >>> CHUNK_BITS] as ArrayBuffer,
      cell & (CHUNK_BYTES - 1),
      length,
    );
  }

  free(cell: number, length: number): void {
    if (length > SHARED_BYTES_MAX) {
      this.bytes -= length;
      this.#large[cell] = EMPTY_BYTES;
      return;
    }
    const grains = grainsOf(length);
    this.#free[grains] ??= [];
    this.#free[grains].push(cell);
  }

  /** Frees all cells and keeps the used chunks for reuse. */
  clear(): void {
    this.#chunks.length = Math.ceil(this.#end / CHUNK_BYTES);
    this.#buffers.length = this.#chunks.length;
    this.#end = 0;
    this.#free = [];
    this.#large = [];
    this.bytes = 0;
  }

  #allocate(bytes: number): number {
    const left = CHUNK_BYTES - (this.#end & (CHUNK_BYTES - 1));
    const cell = bytes > left ? this.#end + left : this.#end;
    if (cell >>> CHUNK_BITS === this.#chunks.length) {
      const buffer = new ArrayBuffer(CHUNK_BYTES);
      this.#buffers.push(buffer);
      this.#chunks.push(new Uint8Array(buffer));
    }
    this.bytes += cell + bytes - this.#end;
    this.#end = cell + bytes;
    return cell;
  }
}

function grainsOf(length: number): number {
  return (length >> GRAIN_BITS) + 1;
}
