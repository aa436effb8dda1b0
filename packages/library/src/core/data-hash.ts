import { u32At } from '@flotilla/base';

/** Hashes encoded values independently of the order of their objects' keys. The result is part of library format 3. */

/** Whether the encoded value is an array or a map. Any other value has only one encoding. */
export function isContainer(encoded: Uint8Array): boolean {
  const type = encoded[0] as number;
  return (type >= 0x80 && type <= 0x9f) || (type >= 0xdc && type <= 0xdf);
}

/** Takes the output of the value codec. It adds up the hashes of a map's entries, which is cheaper than sorting them. */
export function dataHash(encoded: Uint8Array): number {
  return finish(new HashReader(encoded).value(0)) >>> 0;
}

class HashReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Extends the hash with the next MessagePack value. */
  value(former: number): number {
    const type = this.#unsigned(1);
    const hash = mix(former, type);
    if (type <= 0x7f || type >= 0xe0) return hash;
    if (type <= 0x8f) return this.#map(hash, type - 0x80);
    if (type <= 0x9f) return this.#array(hash, type - 0x90);
    if (type >= 0xde) return this.#map(hash, this.#unsigned(2 << (type - 0xde)));
    if (type >= 0xdc) return this.#array(hash, this.#unsigned(2 << (type - 0xdc)));
    return this.#payload(hash, this.#payloadBytes(type));
  }

  #payloadBytes(type: number): number {
    if (type <= 0xbf) return type - 0xa0; // fixstr
    if (type <= 0xc3) return 0; // nil, bool
    if (type <= 0xc6) return this.#unsigned(1 << (type - 0xc4)); // bin
    if (type <= 0xc9) return this.#unsigned(1 << (type - 0xc7)) + 1; // ext
    if (type <= 0xd3) return 1 << (type & 3); // float, uint, int
    if (type <= 0xd8) return (1 << (type - 0xd4)) + 1; // fixext
    return this.#unsigned(1 << (type - 0xd9)); // str
  }

  #map(former: number, count: number): number {
    let sum = 0;
    for (let entry = 0; entry < count; entry++) sum = (sum + finish(this.value(this.value(0)))) | 0;
    return mix(mix(former, count), sum);
  }

  #array(former: number, count: number): number {
    let hash = mix(former, count);
    for (let item = 0; item < count; item++) hash = this.value(hash);
    return hash;
  }

  #payload(former: number, length: number): number {
    const bytes = this.#bytes;
    const rest = length & 3;
    const end = this.#at + length - rest;
    let hash = mix(former, length);
    for (let at = this.#at; at < end; at += 4) hash = mix(hash, u32At(bytes, at) | 0);
    this.#at = end;
    return mix(hash, this.#unsigned(rest));
  }

  #unsigned(width: number): number {
    let value = 0;
    for (let byte = 0; byte < width; byte++) value = value * 256 + (this.#bytes[this.#at++] as number);
    return value;
  }
}

/** One round of 32-bit MurmurHash3. */
function mix(hash: number, word: number): number {
  const scrambled = Math.imul(word, 0xcc9e2d51);
  const combined = hash ^ Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593);
  return (Math.imul((combined << 13) | (combined >>> 19), 5) + 0xe6546b64) | 0;
}

/** The finalizer of MurmurHash3. */
function finish(hash: number): number {
  const first = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}
