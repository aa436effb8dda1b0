import { Buffer, isUtf8 } from 'node:buffer';
import { type InspectOptions, inspect } from 'node:util';

/** How `console.log` and `JSON.stringify` show records and events. */

const HEX_BYTES_MAX = 32;
const CONTROL = /[^\P{Cc}\t\n\r]/u;

function formatBytes(bytes: Uint8Array, options: InspectOptions): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const text = isUtf8(buffer) ? buffer.toString() : undefined;
  if (text !== undefined && !CONTROL.test(text)) return inspect(text, options);
  const hex = buffer.toString('hex', 0, HEX_BYTES_MAX).replace(/..(?!$)/g, '$& ');
  return `<${hex}${bytes.length > HEX_BYTES_MAX ? ' ...' : ''}>`;
}

function shown(value: unknown): unknown {
  if (!(value instanceof Uint8Array)) return value;
  return {
    [inspect.custom]: (_: number, options: InspectOptions) =>
      `Uint8Array(${value.length}) ${formatBytes(value, options)}`,
  };
}

/** Omits the cursor, which is long, and `keyBytes` if `key` says the same. */
function fieldsOf(this: Readonly<Record<string, unknown>>): object {
  const isRedundant = this.keyBytes instanceof Uint8Array && isUtf8(this.keyBytes);
  const names = Object.keys(this).filter(
    (name) => name !== 'cursor' && !(name === 'keyBytes' && isRedundant),
  );
  return Object.fromEntries(names.map((name) => [name, shown(this[name])]));
}

/** Bytes become text if they are UTF-8. Otherwise they are hexadecimal, in a field such as `valueHex`, as in a dump. */
function jsonFieldsOf(this: Readonly<Record<string, unknown>>): object {
  const fields: Record<string, unknown> = {};
  for (const [field, value] of Object.entries(this)) {
    if (field === 'key' && this.keyBytes instanceof Uint8Array) continue;
    const name = field === 'keyBytes' ? 'key' : field;
    if (!(value instanceof Uint8Array)) fields[name] = value;
    else if (isUtf8(value)) fields[name] = Buffer.from(value).toString();
    else fields[`${name}Hex`] = value.toHex();
  }
  return fields;
}

const jsonMethod: PropertyDescriptor = { value: jsonFieldsOf, writable: true, configurable: true };
const method: PropertyDescriptor = { value: fieldsOf };

/** Makes an object, or the instances of a prototype, print bytes as text or hex. It adds no enumerable property. */
export function printable<T extends object>(target: T): T {
  Object.defineProperty(target, 'toJSON', jsonMethod);
  return Object.defineProperty(target, inspect.custom, method);
}
