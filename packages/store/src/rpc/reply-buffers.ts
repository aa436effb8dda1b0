import { allocateShortLived } from '@flotilla/base';
import { FRAME_HEADER_BYTES } from '@flotilla/wire';

/**
 * The spare buffers in which replies are encoded (docs/internals/memory.md#buffers-of-replies). A new buffer costs more than a get, and a page would
 * outgrow six of them. A spare buffer still holds an earlier reply, so its user must write every byte that it sends.
 */

/** Replies up to this size come from a slab instead. */
const SMALL_BYTES_MAX = 2_048;
const BUFFER_BYTES = 131_072;
const SPARE_BUFFERS_MAX = 32;

const spare: Uint8Array[] = [];

/** Returns at least `length` bytes. Without a spare buffer it returns no more, because thousands of replies may be waiting. */
export function allocateReply(length: number): Uint8Array {
  // A new connection holds the header of its first frame, which must not retain a slab.
  if (length <= FRAME_HEADER_BYTES || length > BUFFER_BYTES) return new Uint8Array(length);
  if (length <= SMALL_BYTES_MAX) return allocateShortLived(length);
  return spare.pop() ?? new Uint8Array(length);
}

/** Whether a buffer is neither reused nor part of a slab, so that a socket may retain it. */
export function isUnshared(buffer: Uint8Array): boolean {
  return buffer.length > BUFFER_BYTES;
}

/** Takes back the buffer of a reply. If the reply found no spare buffer, this adds one for the next. */
export function recycleReply(buffer: Uint8Array): void {
  if (buffer.length <= SMALL_BYTES_MAX || isUnshared(buffer) || spare.length === SPARE_BUFFERS_MAX) return;
  spare.push(buffer.length === BUFFER_BYTES ? buffer : new Uint8Array(BUFFER_BYTES));
}
