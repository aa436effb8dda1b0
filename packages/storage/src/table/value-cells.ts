import { EMPTY_BYTES } from '@flotilla/base';

const CHUNK_BITS = 18;
const CHUNK_BYTES = 1 << CHUNK_BITS;
/** Cells are multiples of this, so that values of nearly the same length can follow each other in one. */
const GRAIN_BITS = 4;
/** Longer values have memory of their own. */
const SHARED_BYTES_MAX = CHUNK_BYTES / 16;

/**
 * The values of a table or of the cache, outside the heap, each known by a number and its length. A freed cell serves the next
 * value of its size. Nothing is ever compacted: sooner or later the owner frees all cells at once.
 */
export class ValueCells {
  /** Memory that is taken, freed cells included. */
  bytes = 0;
  readonly #chunks: Uint8Array[] = [];
  /** Of the chunks: to ask an array for its buffer is a call into the engine. */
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
    const cell = this.#free[grains]?.pop() ?? this.#cut(grains << GRAIN_BITS);
    (this.#chunks[cell >>> CHUNK_BITS] as Uint8Array).set(value, cell & (CHUNK_BYTES - 1));
    return cell;
  }

  /** Valid until the cell is freed. */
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

  /** Frees all cells. The chunks that they needed are kept for the next ones. */
  clear(): void {
    this.#chunks.length = Math.ceil(this.#end / CHUNK_BYTES);
    this.#buffers.length = this.#chunks.length;
    this.#end = 0;
    this.#free = [];
    this.#large = [];
    this.bytes = 0;
  }

  #cut(bytes: number): number {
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
