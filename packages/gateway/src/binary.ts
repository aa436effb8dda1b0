/** Conversions of binary strings, which have one character per byte and can be map keys. */

export function toBytes(binary: string): Uint8Array {
  return Buffer.from(binary, 'latin1');
}

export function toBinary(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}
