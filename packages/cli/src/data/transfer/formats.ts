import { CommandFailure } from '../../framework/failure.ts';
import { headerAmong, readCsv, type TableOptions } from './csv.ts';
import { decodeInput } from './decode.ts';
import { examineJson } from './json-dialect.ts';
import { readJsonDocument } from './json-document.ts';
import { type Dialect, parseJsonRecord } from './json-record.ts';
import { withPrefix } from './key-prefix.ts';
import { type Line, NOT_UTF8, readLinesByChunk } from './line-reader.ts';
import type { FieldOptions } from './record.ts';
import { warnOfRepeatedKeys } from './repeated-keys.ts';
import { type Chunks, countLineBreaks, ENCODING_ADVICE, type Entries, type Entry, peek } from './source.ts';
import { BORDER } from './table-layout.ts';

/** Detects the format of the input and reads its records. */

export interface InputOptions extends TableOptions {
  /** The extension marks a table whose first line is not its header. */
  readonly fileName: string;
  readonly format: 'json' | 'jsonl' | 'csv' | 'map' | 'etcd' | 'consul' | undefined;
  readonly encoding: string | undefined;
  /** Precedes every key. */
  readonly prefix?: Uint8Array | undefined;
}

const NAME_THE_ENCODING =
  'name the encoding, like --encoding utf-16le. To store NUL characters, use --encoding utf-8';

const HEAD_BYTES_MAX = 65_536;

/** What `npm run` prints to standard output before the output of the script. */
const NPM_BANNER = /^\s*> \S+@\S+ \S+\r?\n> [^\n]*\n/;

const ETCD_RESPONSE = /^\{\s*("count":\s*\d+,\s*)?"header":\s*\{\s*"cluster_id"/;

/** An array or an indented object, as opposed to one object per line. */
const JSON_DOCUMENT = /^(\[(?!\w)|\{\s*[\r\n])/;

const GUESSED_MAP =
  'this object is read as a map, so each member becomes a key: --format map confirms this. ' +
  'To store it as one record, use --whole-record and name its key with --key-field';

const LIST_IN_MAP =
  'this object is read as a map, so a list of objects is stored as one value: --format map confirms this. ' +
  'To load each object as a record, extract the list first, for example with jq';

/**
 * Whether enough input has arrived to detect its format. The first line must suffice, because a pipe may stay idle
 * after it.
 */
function hasFirstLine(head: Buffer): boolean {
  const text = head.toString('latin1', 0, HEAD_BYTES_MAX);
  const rest = text.replace(NPM_BANNER, '');
  const mayBeBanner = /^\s*> \S+@\S+ \S+\r?(\n(>.*\r?)?)?$/.test(rest);
  return head.length >= HEAD_BYTES_MAX || (!mayBeBanner && /[\r\n]/.test(rest.trimStart()));
}

async function* readJsonLines(
  chunks: Chunks,
  firstLine: number,
  dialect: Dialect,
  options: FieldOptions,
): Entries {
  const entryOf = ({ number, text, fault }: Line): Entry => {
    const line = firstLine + number - 1;
    const parse: Entry['parse'] = () => {
      if (text !== undefined) return parseJsonRecord(text, dialect, options);
      if (fault === NOT_UTF8) throw new CommandFailure(ENCODING_ADVICE);
      throw new CommandFailure(number === 1 ? `${fault}. For a JSON map, use --format map` : fault);
    };
    return { line, nextLine: line + 1, parse };
  };
  for await (const lines of readLinesByChunk(chunks))
    yield lines.filter(({ text }) => text?.trim() !== '').map(entryOf);
}

function isTable(start: string, options: InputOptions): boolean {
  if (options.format !== undefined) return options.format === 'csv';
  if (/^[{[]/.test(start)) return false;
  if (/\.(csv|tsv)(\.gz)?$/i.test(options.fileName) || /^"?sep=/i.test(start)) return true;
  const [first = ''] = start.split(/[\r\n]/, 1);
  return BORDER.test(first) || headerAmong([first], options) !== undefined;
}

/** Returns the dialect of JSON input, and the input. `start` is its first text. */
async function dialectOf(input: Chunks, start: string, options: InputOptions): Promise<[Dialect, Chunks]> {
  const { format, fileName, warn } = options;
  if (format === 'etcd' || format === 'consul' || format === 'map') return [format, input];
  const fallback = format === undefined ? 'unknown' : 'plain';
  const selectsFields = options.keyField !== 'key' || options.valueField !== 'value' || options.isWholeRecord;
  if (format === 'jsonl' || selectsFields || ETCD_RESPONSE.test(start)) return [fallback, input];
  const { finding, input: again } = await examineJson(input);
  if ((finding === 'map' || finding === 'maybe-map') && !/\.(jsonl|ndjson)(\.gz)?$/i.test(fileName)) {
    warn(finding === 'map' ? GUESSED_MAP : LIST_IN_MAP);
    return ['map', again];
  }
  if (format === undefined && finding === 'consul') {
    warn(
      'this is a Consul export, so its values are decoded from base64; --format json stores them as written',
    );
    return ['consul', again];
  }
  if (format === undefined && finding === 'maybe-consul')
    warn(
      'values are stored as written; if these records are from Consul, --format consul decodes their base64, and otherwise --format json confirms this',
    );
  return [fallback, again];
}

export function readEntries(chunks: Chunks, options: InputOptions): Entries {
  const entries = warnOfRepeatedKeys(readAnyFormat(chunks, options), options.warn);
  return options.prefix === undefined ? entries : withPrefix(entries, options.prefix);
}

async function* readAnyFormat(chunks: Chunks, options: InputOptions): Entries {
  const text = decodeInput(chunks, { encoding: options.encoding, advice: NAME_THE_ENCODING });
  const { head, from } = await peek(text, hasFirstLine);
  const banner = NPM_BANNER.exec(head.toString('latin1', 0, HEAD_BYTES_MAX))?.[0] ?? '';
  if (banner !== '') options.warn('the npm banner at the start is ignored; npm run --silent omits it');
  const start = head.toString('utf8', banner.length, HEAD_BYTES_MAX).trimStart();
  const [rest, firstLine] = [from(banner.length), 1 + countLineBreaks(banner)];
  if (isTable(start, options)) return yield* readCsv(rest, firstLine, options);
  const [dialect, input] = await dialectOf(rest, start, options);
  if (dialect === 'etcd' || dialect === 'map' || JSON_DOCUMENT.test(start) || ETCD_RESPONSE.test(start))
    yield* readJsonDocument(input, firstLine, dialect, options);
  else yield* readJsonLines(input, firstLine, dialect, options);
}
