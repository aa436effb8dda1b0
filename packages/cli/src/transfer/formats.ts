import { CommandFailure } from '../failure.ts';
import { headerOf, readCsv } from './csv.ts';
import { decodeInput } from './decode.ts';
import { readJsonDocument } from './json-document.ts';
import { type Dialect, parseJsonRecord } from './json-record.ts';
import { type Line, NOT_UTF8, readLinesByChunk } from './line-reader.ts';
import type { FieldOptions } from './record.ts';
import { type Chunks, countLineBreaks, ENCODING_ADVICE, type Entries, type Entry, peek } from './source.ts';

/** Detects the format of the input and reads its records. */

export interface InputOptions extends FieldOptions {
  /** The extension marks a table whose first line is not its header. */
  readonly fileName: string;
  readonly format: 'json' | 'csv' | 'etcd' | undefined;
  readonly encoding: string | undefined;
}

const HEAD_BYTES_MAX = 65_536;

/** What `npm run` prints to standard output before the output of the script. */
const NPM_BANNER = /^\s*> \S+@\S+ \S+\r?\n> [^\n]*\n/;

/** An array, an indented object or an etcd response, as opposed to one object per line. */
const JSON_DOCUMENT = /^(\[(?!\w)|\{\s*[\r\n]|\{\s*("count":\s*\d+,\s*)?"header":\s*\{\s*"cluster_id")/;

/** The first line must suffice, because a pipe may stay idle after it. */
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
      throw new CommandFailure(fault === NOT_UTF8 ? ENCODING_ADVICE : fault);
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
  return headerOf(start.split(/[\r\n]/, 1)[0] as string, options) !== undefined;
}

export async function* readEntries(chunks: Chunks, options: InputOptions): Entries {
  const { head, from } = await peek(decodeInput(chunks, options.encoding), hasFirstLine);
  const banner = NPM_BANNER.exec(head.toString('latin1', 0, HEAD_BYTES_MAX))?.[0] ?? '';
  if (banner !== '') options.warn('the npm banner at the start is ignored; npm run --silent omits it');
  const start = head.toString('utf8', banner.length, HEAD_BYTES_MAX).trimStart();
  const [rest, firstLine] = [from(banner.length), 1 + countLineBreaks(banner)];
  const dialect = options.format === undefined ? 'unknown' : options.format === 'etcd' ? 'etcd' : 'plain';
  if (isTable(start, options)) yield* readCsv(rest, firstLine, options);
  else if (dialect === 'etcd' || JSON_DOCUMENT.test(start))
    yield* readJsonDocument(rest, firstLine, dialect, options);
  else yield* readJsonLines(rest, firstLine, dialect, options);
}
