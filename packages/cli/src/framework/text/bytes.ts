import { escapeControls, hexDecode, plainBytes, quote } from '@flotilla/base';
import type { KeyRecord } from '@flotilla/client';
import { CommandFailure } from '../failure.ts';

/**
 * Keys and values are printed as text if they are valid UTF-8, and otherwise in hexadecimal: as `keyHex` and
 * `valueHex` in JSON, and as `0x…` in plain output.
 */

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns undefined for invalid UTF-8. */
function textOf(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Parses `00ff`, `0x00ff` or `00 ff`, and throws for anything else. */
export function bytesOfHex(text: string, what: string): Uint8Array {
  const bytes = hexDecode(text.replace(/^0x/i, '').replace(/\s+/g, ''));
  if (bytes !== undefined) return bytes;
  throw new CommandFailure(
    `${what} ${quote(text)} is not hexadecimal: use two hex digits per byte, like 00ff`,
  );
}

/** Returns undefined for anything but padded base64. */
export function bytesOfBase64(text: unknown): Uint8Array | undefined {
  // The decoder would skip whitespace.
  if (typeof text !== 'string' || /\s/.test(text)) return undefined;
  try {
    return Uint8Array.fromBase64(text, { lastChunkHandling: 'strict' });
  } catch {
    return undefined;
  }
}

/** Encodes as UTF-8. Rejects lone surrogates, which would silently become U+FFFD. */
export function bytesOfText(text: string, what: string): Uint8Array {
  if (!text.isWellFormed()) {
    throw new CommandFailure(`${what} contains a lone surrogate, which UTF-8 cannot encode: use hexadecimal`);
  }
  // Unlike TextEncoder, this takes small arrays from a pool, which is several times faster.
  return plainBytes(Buffer.from(text));
}

/**
 * Parses a key or value argument. Node replaces invalid UTF-8 in arguments with U+FFFD, so accepting that
 * character would map different keys to the same one.
 */
export function bytesOfArgument(text: string, what: string, hex: boolean): Uint8Array {
  if (hex) return bytesOfHex(text, what);
  if (text.includes('\ufffd')) {
    throw new CommandFailure(
      `${what} is not UTF-8, or contains the replacement character U+FFFD: ` +
        'pass hexadecimal arguments with --hex, or use --file for the value of put and append',
    );
  }
  return bytesOfText(text, what);
}

/** `{"key": …}` or `{"keyHex": …}`. */
export function jsonField(
  name: 'key' | 'value' | 'previous' | 'from' | 'to' | 'name' | 'namespace' | 'prefix' | 'tag',
  bytes: Uint8Array,
  forceHex = false,
): Record<string, string> {
  const text = forceHex ? undefined : textOf(bytes);
  return text === undefined ? { [`${name}Hex`]: bytes.toHex() } : { [name]: text };
}

export function jsonRecord(
  record: Pick<KeyRecord, 'keyBytes' | 'value' | 'version' | 'createVersion'>,
  forceHex = false,
): Record<string, unknown> {
  return {
    ...jsonField('key', record.keyBytes, forceHex),
    ...jsonField('value', record.value, forceHex),
    version: record.version,
    createVersion: record.createVersion,
  };
}

/** Formats bytes on one line, quoting text that contains control characters. */
export function printable(bytes: Uint8Array, forceHex = false): string {
  const text = forceHex ? undefined : textOf(bytes);
  if (text === undefined) return `0x${bytes.toHex()}`;
  return printableText(text);
}

/** Quotes text that contains control characters. */
export function printableText(text: string): string {
  return escapeControls(text) === text ? text : printableJson(text);
}

/** Returns JSON without control characters. */
export function printableJson(value: unknown): string {
  return escapeControls(JSON.stringify(value));
}
