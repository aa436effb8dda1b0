/** Up to this size, copying a message costs less than writing its header separately. */
export const SMALL_MESSAGE_BYTES_MAX = 4_000;

const FINAL_BINARY = 0x82;
const MASKED = 0x80;
/** A length from this value on is replaced by it, and follows in 16 bits. */
const EXTENDED_LENGTH = 126;
const MASK_BYTES = 4;

/** Returns a binary WebSocket frame (RFC 6455, section 5.2) in one buffer. The mask, if any, is zero. */
export function smallFrame(message: Uint8Array, isMasked: boolean): Uint8Array {
  const { length } = message;
  const maskAt = length < EXTENDED_LENGTH ? 2 : 4;
  const messageAt = isMasked ? maskAt + MASK_BYTES : maskAt;
  const frame = Buffer.allocUnsafe(messageAt + length);
  frame[0] = FINAL_BINARY;
  frame[1] = (isMasked ? MASKED : 0) | Math.min(length, EXTENDED_LENGTH);
  if (length >= EXTENDED_LENGTH) frame.writeUInt16BE(length, 2);
  if (isMasked) frame.writeUInt32BE(0, maskAt);
  frame.set(message, messageAt);
  return frame;
}
