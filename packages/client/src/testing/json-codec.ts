import { utf8Decode, utf8Encode } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';

/** A test codec that encodes control values as JSON, with bytes as arrays. */
export const jsonCodec: ControlCodec = {
  encode: (value) =>
    utf8Encode(
      JSON.stringify(value, (_, each: unknown) => (each instanceof Uint8Array ? { bytes: [...each] } : each)),
    ),
  decode: (bytes) =>
    JSON.parse(utf8Decode(bytes), (_, each: ControlValue & { bytes?: number[] }) =>
      Array.isArray(each?.bytes) ? Uint8Array.from(each.bytes) : each,
    ) as ControlValue,
};
