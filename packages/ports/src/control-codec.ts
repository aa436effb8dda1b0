/** Plain data of control messages, such as admin requests and status. Excludes maps and class instances. */
export type ControlValue =
  | undefined
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly ControlValue[]
  | { readonly [key: string]: ControlValue };

export interface ControlCodec {
  /**
   * Omits undefined members and encodes any other undefined as null. Throws `UsageError` for maps, class
   * instances and values that `decode` would reject.
   */
  encode(value: ControlValue): Uint8Array;
  /**
   * Throws `DecodeError` for input that is malformed, truncated, nested deeper than 16, has more than 4,096
   * elements, or uses an extension type. Decoded objects have no prototype.
   */
  decode(bytes: Uint8Array): ControlValue;
}
