import { parseStrictJson, plural } from '@flotilla/base';
import type { AtomicRequest, Check, Write } from '@flotilla/client';
import { parseDuration } from '@flotilla/server/texts';
import type { CommandSpec } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { parseOption } from '../globals.ts';
import { inputName, openInput, STANDARD_INPUT } from '../stdin.ts';
import { bytesOfHex, bytesOfText } from '../text/bytes.ts';
import { decodeInput } from '../transfer/decode.ts';
import { childrenOf, memberText } from '../transfer/json-text.ts';
import { readLines } from '../transfer/line-reader.ts';
import { int64, wholeNumberOf } from './data-arguments.ts';

/** The `txn` command: one atomic request, as JSON. */

/** Enough for the largest transaction in hexadecimal. */
const TEXT_LENGTH_MAX = 8 * 1024 * 1024;
/** The depth of a check or a write. Deeper objects are values, which are stored as written. */
const FIELD_DEPTH = 3;
const SHAPE =
  '{"checks": [{"key": "a", "version": 0}], "writes": [{"type": "put", "key": "a", "value": "1"}]}';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns the fields of an object, and rejects unknown ones. An ignored field could turn a conditional write into an
 * unconditional one.
 */
function fieldsOf(given: unknown, names: readonly string[]): Fields {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw new CommandFailure(`expected an object, as in ${SHAPE}`);
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined)
    throw new CommandFailure(`unknown field ${JSON.stringify(unknown)}: use ${names.join(', ')}`);
  return given as Fields;
}

function bytesIn(fields: Fields, name: 'key' | 'value'): Uint8Array {
  const { [name]: text, [`${name}Hex`]: hex } = fields;
  if (typeof text === 'string' && hex === undefined) return bytesOfText(text, `"${name}"`);
  if (typeof hex === 'string' && text === undefined) return bytesOfHex(hex, `"${name}Hex"`);
  throw new CommandFailure(`give either "${name}" or "${name}Hex", as a string in quotes`);
}

/** As in `load`, a value that is not a string is stored as its JSON text. `source` is the text of the fields. */
function valueIn(fields: Fields, source: string): Uint8Array {
  if (fields.value === null) {
    throw new CommandFailure(
      '"value" is null: write "null" for that text, "type": "delete" to delete a key, or "version": 0 to check that it is absent',
    );
  }
  const isJson = fields.value !== undefined && typeof fields.value !== 'string';
  return bytesIn(isJson ? { ...fields, value: memberText(source, 'value') } : fields, 'value');
}

function checkOf(given: unknown, source: string): Check {
  const fields = fieldsOf(given, ['key', 'keyHex', 'version', 'createVersion', 'value', 'valueHex']);
  const { key: _key, keyHex: _keyHex, valueHex, ...condition } = fields;
  const value = 'value' in fields || valueHex !== undefined ? { value: valueIn(fields, source) } : {};
  const versions = numbersIn(fields, ['version', 'createVersion'], (text) =>
    wholeNumberOf(text, 'the version'),
  );
  return { ...condition, ...versions, ...value, key: bytesIn(fields, 'key') } as Check;
}

const writeFields = {
  put: ['value', 'valueHex', 'ttl'],
  delete: [],
  append: ['value', 'valueHex', 'ttl', 'initialTtl'],
  increment: ['by', 'min', 'max', 'ttl', 'initialTtl'],
} as const;

/** Returns the fields that are present. A string is parsed, and the client checks any other value. */
function numbersIn(fields: Fields, names: readonly string[], parse: (text: string) => unknown): Fields {
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([name]) => names.includes(name))
      .map(([name, value]) => [name, typeof value === 'string' ? parse(value) : value]),
  );
}

function writeOf(given: unknown, source: string): Write {
  const common = ['type', 'key', 'keyHex'];
  const { type } = fieldsOf(given, [...new Set([...common, ...Object.values(writeFields).flat()])]);
  if (typeof type !== 'string' || !Object.hasOwn(writeFields, type))
    throw new CommandFailure('"type" must be "put", "delete", "append" or "increment"');
  const fields = fieldsOf(given, [...common, ...writeFields[type as Write['type']]]);
  return {
    type,
    key: bytesIn(fields, 'key'),
    ...(type === 'put' || type === 'append' ? { value: valueIn(fields, source) } : {}),
    ...numbersIn(fields, ['ttl', 'initialTtl'], (text) =>
      /^\d+$/.test(text) ? Number(text) : parseDuration(text),
    ),
    ...numbersIn(fields, ['by', 'min', 'max'], int64),
  } as Write;
}

function listOf<T>(
  fields: Fields,
  source: string,
  name: string,
  read: (item: unknown, source: string) => T,
): T[] {
  const { [name]: list = [] } = fields;
  if (!Array.isArray(list)) throw new CommandFailure(`"${name}" must be an array`);
  const items = childrenOf(memberText(source, name) ?? '[]');
  return items.map(({ text }, at) => parseOption(`${name}[${at}]`, () => read(list[at], text)));
}

function parseTransaction(text: string): Required<AtomicRequest> {
  if (text.trim() === '') throw new CommandFailure(`the input is empty: expected ${SHAPE}`);
  const fields = fieldsOf(parseStrictJson(text, FIELD_DEPTH), ['checks', 'writes']);
  return { checks: listOf(fields, text, 'checks', checkOf), writes: listOf(fields, text, 'writes', writeOf) };
}

export const txnCommand: CommandSpec = {
  usage: 'txn [file]',
  summary:
    'apply JSON checks and writes atomically (default: standard input); exits 1 if a check or a bound fails',
  examples: ['txn transfer.json', 'txn --json < transfer.json'],
  async run(context, [file = STANDARD_INPUT]) {
    const { output, io } = context;
    const name = inputName(file);
    let text = '';
    for await (const line of readLines(decodeInput(openInput(file, io)))) {
      if (line.text === undefined) throw new CommandFailure(`${name}, line ${line.number}: ${line.fault}`);
      text += `${line.text}\n`;
      if (text.length > TEXT_LENGTH_MAX)
        throw new CommandFailure(`${name} is larger than any transaction: split it`);
    }
    const request = parseOption(name, () => parseTransaction(text));
    await (await context.database()).atomic(request);
    const [checks, writes] = [request.checks.length, request.writes.length];
    if (output.json) await output.value({ committed: true, checks, writes });
    else await output.line(`committed ${plural(writes, 'write')} after ${plural(checks, 'check')}`);
  },
};
