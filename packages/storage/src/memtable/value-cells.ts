import { EMPTY_BYTES } from '@flotilla/base';

const CHUNK_BITS = 18;
const CHUNK_BYTES = 1 << CHUNK_BITS;
/** Log2 of the cell size granularity, which lets values of similar length reuse a cell. */
const GRAIN_BITS = 4;
/** Longer values are allocated separately. */
const SHARED_BYTES_MAX = CHUNK_BYTES / 16;
/** The first chunks are allocated one by one and survive `clear`, so that a small table allocates nothing. */
const KEPT_CHUNKS = 4;
/** glibc maps a buffer of this size by itself: untouched pages take no memory, and freed ones return to the system. */
const REGION_BYTES_MAX = 32 * 1024 * 1024;

interface Chunk {
  readonly bytes: Uint8Array;
  /** This and `offset` are those of `bytes`, cached because reading them is a runtime call. */
  readonly buffer: ArrayBuffer;
  readonly offset: number;
}

/**
 * Off-heap storage for the values of a memtable or the record cache, addressed by cell number and length. A
 * freed cell is reused for the next value of its size. There is no compaction, because the owner eventually
 * frees all cells at once.
 */
export class ValueCells {
  /** Allocated memory, including freed cells. */
  bytes = 0;
  readonly #regionBytes: number;
  readonly #chunks: Chunk[] = [];
  /** Where the next new cell begins, counted over all chunks. */
  #end = 0;
  /** Freed cells by their size in grains. */
  #free: (number[] | undefined)[] = [];
  #large: Uint8Array[] = [];

  /** Later chunks are parts of regions, each of which holds `expectedBytes` if possible. */
  constructor(expectedBytes: number = CHUNK_BYTES) {
    this.#regionBytes = Math.min(Math.ceil(expectedBytes / CHUNK_BYTES) * CHUNK_BYTES, REGION_BYTES_MAX);
  }

  /** Copies the value, and returns its cell. */
  add(value: Uint8Array): number {
    if (value.length > SHARED_BYTES_MAX) {
      this.bytes += value.length;
      return this.#large.push(new Uint8Array(value)) - 1;
    }
    const grains = grainsOf(value.length);
    const cell = this.#free[grains]?.pop() ?? this.#allocate(grains << GRAIN_BITS);
    (this.#chunks[cell >>> CHUNK_BITS] as Chunk).bytes.set(value, cell & (CHUNK_BYTES - 1));
    return cell;
  }

  /** Returns a view of a cell, which is valid until the cell is freed. */
  view(cell: number, length: number): Uint8Array {
    if (length > SHARED_BYTES_MAX) return this.#large[cell] as Uint8Array;
    const { buffer, offset } = this.#chunks[cell >>> CHUNK_BITS] as Chunk;
    return new Uint8Array(buffer, offset + (cell & (CHUNK_BYTES - 1)), length);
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

  /** Frees all cells and the regions. An idle store collects no garbage, so their memory is freed explicitly. */
  clear(): void {
    for (const { buffer, offset } of this.#chunks.splice(KEPT_CHUNKS)) if (offset === 0) buffer.transfer(0);
    this.#end = 0;
    this.#free = [];
    this.#large = [];
    this.bytes = 0;
  }

  #allocate(bytes: number): number {
    const left = CHUNK_BYTES - (this.#end & (CHUNK_BYTES - 1));
    const cell = bytes > left ? this.#end + left : this.#end;
    if (cell >>> CHUNK_BITS === this.#chunks.length) this.#addChunk();
    this.bytes += cell + bytes - this.#end;
    this.#end = cell + bytes;
    return cell;
  }

  #addChunk(): void {
    const index = this.#chunks.length;
    const isKept = index < KEPT_CHUNKS;
    const offset = isKept ? 0 : ((index - KEPT_CHUNKS) * CHUNK_BYTES) % this.#regionBytes;
    const buffer =
      offset === 0
        ? new ArrayBuffer(isKept ? CHUNK_BYTES : this.#regionBytes)
        : (this.#chunks[index - 1] as Chunk).buffer;
    this.#chunks.push({ bytes: new Uint8Array(buffer, offset, CHUNK_BYTES), buffer, offset });
  }
}

function grainsOf(length: number): number {
  return (length >> GRAIN_BITS) + 1;
}
