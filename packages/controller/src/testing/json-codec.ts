import { DecodeError, hexDecode, utf8Decode, utf8Encode } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';

/**
 * A JSON control codec for tests, without the real codec's limits. Bytes are encoded as `{ "$bytes": hex }`.
 */
export const jsonCodec: ControlCodec = {
  encode(value: ControlValue): Uint8Array {
    return utf8Encode(
      JSON.stringify(value, (_, item: ControlValue) =>
        item instanceof Uint8Array ? { $bytes: item.toHex() } : item,
      ),
    );
  },
  decode(bytes: Uint8Array): ControlValue {
    try {
      return JSON.parse(utf8Decode(bytes), (_, item) =>
        typeof item?.$bytes === 'string' ? hexDecode(item.$bytes) : item,
      ) as ControlValue;
    } catch (cause) {
      throw new DecodeError('not JSON', {}, { cause });
    }
  },
};
