import { FRAME_HEADER_BYTES } from '@flotilla/wire';

/**
 * The spare buffers in which replies are encoded (decision 171). A new buffer costs more than a get, and a page would
 * outgrow six of them. A spare buffer still holds an earlier reply, so its user must write every byte that it sends.
 */

const REUSED_BYTES_MIN = 2_048;
export const REUSED_BYTES_MAX = 262_144;
const SPARE_BYTES_MAX = 4_194_304;

const spare: Uint8Array[] = [];
let spareBytes = 0;

/** Returns at least `length` bytes. A spare buffer that is too small is dropped, so the sizes adapt to the replies. */
export function allocateReply(length: number): Uint8Array {
  // An idle connection holds only the header of its next frame.
  if (length <= FRAME_HEADER_BYTES || length > REUSED_BYTES_MAX) return new Uint8Array(length);
  const buffer = spare.pop();
  spareBytes -= buffer?.length ?? 0;
  if (buffer !== undefined && buffer.length >= length) return buffer;
  return new Uint8Array(Math.max(length, REUSED_BYTES_MIN));
}

/** Offers a buffer for the next reply. Nothing may retain a view of it. */
export function recycleReply(buffer: Uint8Array): void {
  const { length } = buffer;
  if (length < REUSED_BYTES_MIN || length > REUSED_BYTES_MAX || spareBytes + length > SPARE_BYTES_MAX) return;
  spare.push(buffer);
  spareBytes += length;
}
