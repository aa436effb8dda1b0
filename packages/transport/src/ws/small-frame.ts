import type { Writable } from 'node:stream';

/** Up to this size, copying a message costs less than writing its header separately. */
export const SMALL_MESSAGE_BYTES_MAX = 4_000;

/** The limit of {@link writeFrameNow}. */
export const IMMEDIATE_MESSAGE_BYTES_MAX = 131_072;

const FINAL_BINARY = 0x82;
const MASKED = 0x80;
/** These values replace a length that follows in 16 or 64 bits. */
const LENGTH_16 = 126;
const LENGTH_64 = 127;
const MASK_BYTES = 4;

/** Shared by all sockets. They may still need the bytes before `sharedFreeAt`, which therefore never change. */
let shared = Buffer.alloc(0);
let sharedFreeAt = 0;

function frameBytes(length: number, isMasked: boolean): number {
  const headerBytes = length < LENGTH_16 ? 2 : length <= 0xffff ? 4 : 10;
  return headerBytes + (isMasked ? MASK_BYTES : 0) + length;
}

/** Overwrites all of `frame` with a binary WebSocket frame (RFC 6455, section 5.2). The mask, if any, is zero. */
function encode(frame: Buffer, message: Uint8Array, isMasked: boolean): Buffer {
  const { length } = message;
  const messageAt = frame.length - length;
  frame[0] = FINAL_BINARY;
  frame[1] = (isMasked ? MASKED : 0) | (length > 0xffff ? LENGTH_64 : Math.min(length, LENGTH_16));
  if (length > 0xffff) frame.writeBigUInt64BE(BigInt(length), 2);
  else if (length >= LENGTH_16) frame.writeUInt16BE(length, 2);
  if (isMasked) frame.writeUInt32BE(0, messageAt - MASK_BYTES);
  frame.set(message, messageAt);
  return frame;
}

/** Returns the frame of a message in one buffer. */
export function smallFrame(message: Uint8Array, isMasked: boolean): Uint8Array {
  return encode(Buffer.allocUnsafe(frameBytes(message.length, isMasked)), message, isMasked);
}

/**
 * Writes the frame of a message from the shared buffer. The space is reused only if the write has completed on return.
 * The stream must have no pending write, so that a slow reader retains at most one such buffer.
 */
export function writeFrameNow(stream: Writable, message: Uint8Array, isMasked: boolean): void {
  const length = frameBytes(message.length, isMasked);
  if (sharedFreeAt + length > shared.length) {
    shared = Buffer.allocUnsafeSlow(frameBytes(IMMEDIATE_MESSAGE_BYTES_MAX, true));
    sharedFreeAt = 0;
  }
  stream.write(encode(shared.subarray(sharedFreeAt, sharedFreeAt + length), message, isMasked));
  if (stream.writableLength > 0) sharedFreeAt += length;
}
