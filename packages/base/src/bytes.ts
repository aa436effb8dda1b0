/** Byte string and UTF-8 helpers that use no platform APIs, so that pure packages can import them. */

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

/** Lexicographic order of unsigned bytes; a prefix comes first. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const shorter = Math.min(left.length, right.length);
  for (let at = 0; at < shorter; at++) {
    const difference = (left[at] as number) - (right[at] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false;
  return true;
}

export function startsWithBytes(bytes: Uint8Array, prefix: Uint8Array): boolean {
  if (bytes.length < prefix.length) return false;
  for (let at = 0; at < prefix.length; at++) if (bytes[at] !== prefix[at]) return false;
  return true;
}

export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Returns the immediate successor of `key`, in a new array. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The first key after every key that begins with `prefix`; undefined when there is none (all 0xff). */
export function prefixEnd(prefix: Uint8Array): Uint8Array | undefined {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix[at] as number;
    if (byte === 0xff) continue;
    // A `Buffer`'s own `slice` would not copy.
    const end = Uint8Array.prototype.slice.call(prefix, 0, at + 1);
    end[at] = byte + 1;
    return end;
  }
  return undefined;
}

/** Encodes text as UTF-8. A lone surrogate becomes U+FFFD, as in the WHATWG encoder. */
export function utf8Encode(text: string): Uint8Array {
  // Most strings are ASCII, whose encoded length is known in advance, which saves a copy.
  let isAscii = true;
  for (let unit = 0; unit < text.length && isAscii; unit++) isAscii = text.charCodeAt(unit) < 0x80;
  const bytes = new Uint8Array(isAscii ? text.length : text.length * 3);
  const end = utf8EncodeInto(text, bytes, 0);
  return isAscii ? bytes : bytes.slice(0, end);
}

/**
 * Writes the text at `at`; returns the end. `3 * text.length` bytes must be free, or `text.length` where all of it is
 * known to be ASCII.
 */
export function utf8EncodeInto(text: string, bytes: Uint8Array, at: number): number {
  let end = at;
  for (let unit = 0; unit < text.length; unit++) {
    let code = text.charCodeAt(unit);
    if (code < 0x80) {
      bytes[end++] = code;
      continue;
    }
    if (code >= 0xd800 && code <= 0xdfff) {
      const next = unit + 1 < text.length ? text.charCodeAt(unit + 1) : 0;
      if (code < 0xdc00 && next >= 0xdc00 && next <= 0xdfff) {
        code = 0x10000 + ((code - 0xd800) << 10) + (next - 0xdc00);
        unit++;
      } else {
        code = 0xfffd;
      }
    }
    if (code < 0x800) {
      bytes[end++] = 0xc0 | (code >> 6);
    } else {
      if (code < 0x10000) {
        bytes[end++] = 0xe0 | (code >> 12);
      } else {
        bytes[end++] = 0xf0 | (code >> 18);
        bytes[end++] = 0x80 | ((code >> 12) & 0x3f);
      }
      bytes[end++] = 0x80 | ((code >> 6) & 0x3f);
    }
    bytes[end++] = 0x80 | (code & 0x3f);
  }
  return end;
}

/** Decodes UTF-8, replacing each maximal invalid subpart with U+FFFD. */
export function utf8Decode(bytes: Uint8Array): string {
  let text = '';
  let at = 0;
  while (at < bytes.length) {
    const first = bytes[at++] as number;
    if (first < 0x80) {
      text += String.fromCharCode(first);
      continue;
    }
    let more = 0;
    let code = 0xfffd;
    let low = 0x80;
    let high = 0xbf;
    if (first >= 0xc2 && first <= 0xdf) {
      more = 1;
      code = first & 0x1f;
    } else if (first >= 0xe0 && first <= 0xef) {
      more = 2;
      code = first & 0x0f;
      if (first === 0xe0) low = 0xa0;
      if (first === 0xed) high = 0x9f;
    } else if (first >= 0xf0 && first <= 0xf4) {
      more = 3;
      code = first & 0x07;
      if (first === 0xf0) low = 0x90;
      if (first === 0xf4) high = 0x8f;
    }
    while (more > 0) {
      const next = at < bytes.length ? (bytes[at] as number) : -1;
      if (next < low || next > high) {
        code = 0xfffd;
        break;
      }
      code = (code << 6) | (next & 0x3f);
      low = 0x80;
      high = 0xbf;
      at++;
      more--;
    }
    text += String.fromCodePoint(code);
  }
  return text;
}

/** Decodes hexadecimal text from outside. Returns undefined if it is invalid. */
export function hexDecode(text: string): Uint8Array | undefined {
  try {
    return Uint8Array.fromHex(text);
  } catch {
    return undefined;
  }
}

/** Returns a plain view of the same memory. Callers expect `slice` to copy, which a `Buffer`'s does not. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Converts bytes to a text of one character per byte, which compares like the bytes. For keys, not for large values. */
export function binaryText(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, bytes);
}
