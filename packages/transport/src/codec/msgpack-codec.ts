import { DecodeError, FlotillaError, plainBytes, utf8Encode } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
// These entry points omit the native accelerator, which an application's bundler cannot include.
import { Packr } from 'msgpackr/pack';
import { Unpackr } from 'msgpackr/unpack';
import { emptyObject, toPlain } from './control-value.ts';
import { scanMsgpack } from './msgpack-scan.ts';

/**
 * MessagePack codec for control messages. Objects are passed to the library as maps, because it renames the
 * key `__proto__` and treats a `constructor` member as the object's class.
 */
export class MsgpackControlCodec implements ControlCodec {
  readonly #packr = new Packr({ useRecords: false, mapsAsObjects: false, moreTypes: false });
  readonly #unpackr = new Unpackr({
    useRecords: false,
    mapsAsObjects: false,
    // The scan lets only safe integers through, so that this loses nothing.
    int64AsType: 'number',
  });

  encode(value: ControlValue): Uint8Array {
    const packed = this.#packr.pack(toPlain(value, repeatByteOrderMark));
    // The library returns a view of a buffer that it reuses.
    return new Uint8Array(packed);
  }

  decode(bytes: Uint8Array): ControlValue {
    const { members } = scanMsgpack(bytes);
    let decoded: unknown;
    try {
      // Pass a new view, because the library attaches a property to its input.
      decoded = this.#unpackr.unpack(plainBytes(bytes));
    } catch (cause) {
      if (cause instanceof FlotillaError) throw cause;
      throw new DecodeError(
        `a control message cannot be decoded: ${(cause as Error).message}`,
        {},
        { cause },
      );
    }
    const found = { members: 0 };
    const value = normalise(decoded, found);
    if (found.members === members) return value;
    throw new DecodeError('an object in a control message has the same key twice', { members, found });
  }
}

/**
 * The decoder drops one U+FEFF from the start of a string of more than 64 bytes. It must keep doing so, because it also
 * decodes the controller's log entries.
 */
function repeatByteOrderMark(text: string): string {
  return text[0] === '\ufeff' && utf8Encode(text).length > 64 ? `\ufeff${text}` : text;
}

function normalise(value: unknown, found: { members: number }): ControlValue {
  if (
    value === null ||
    typeof value === 'boolean' ||
    typeof value === 'number' ||
    typeof value === 'string'
  ) {
    return value;
  }
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map((item) => normalise(item, found));
  if (value instanceof Map) {
    const object = emptyObject();
    for (const [key, inner] of value as ReadonlyMap<string, unknown>) object[key] = normalise(inner, found);
    found.members += value.size;
    return object;
  }
  throw new DecodeError(`a control message decoded to a ${typeof value}, which is not plain data`);
}
