/**
 * The accessors of a `DataView`. Node.js must never receive one: in V8 13.6, optimized code evaluates
 * `ArrayBuffer.isView` of a constant `DataView` as false, so a call such as `readSync` starts to throw after some
 * minutes. This type omits the buffer, so the compiler rejects it wherever Node.js expects bytes.
 */
export type ByteView = Omit<DataView, 'buffer' | 'byteOffset'>;

export function viewOf(bytes: Uint8Array): ByteView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
