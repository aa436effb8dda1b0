import { formatBytes, formatCount, quote } from '@flotilla/base';
import type { DiskUse } from '@flotilla/client';
import type { KeySizes, Size } from '@flotilla/client/internal/key-sizes';
import { diskRows, missingStoresNote } from '@flotilla/wire';
import { defineCommand } from '../../framework/command-spec.ts';
import { bytesOf, hexFlag, wholeNumberOf } from '../../framework/data-arguments.ts';
import { CommandFailure } from '../../framework/failure.ts';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { Progress } from '../../framework/text/progress.ts';
import { alignedLines, tableLines } from '../../framework/text/table.ts';
import { tagText } from './tag-text.ts';

const ROWS_MAX = 50_000;

function rowsOf(text: string, what: string): number {
  const rows = wholeNumberOf(text, what);
  if (rows <= ROWS_MAX) return rows;
  throw new CommandFailure(`${what} ${quote(text)} is too high: use ${ROWS_MAX} or less`);
}

function delimitersOf(text: string, what: string): Uint8Array {
  if (/^[ -~]+$/.test(text)) return Buffer.from(text);
  throw new CommandFailure(`${what} ${quote(text)} is not valid: use one or more ASCII characters`);
}

export const duCommand = defineCommand({
  usage: 'du [prefix]',
  summary: 'show keys and bytes by prefix or hash tag, and what else uses the disks',
  examples: ['du app/ --depth 2', 'du --tags --json'],
  flags: {
    depth: ['--depth <n>', 'levels below the prefix', { default: '1', parse: wholeNumberOf }],
    delimiters: ['--delimiters <characters>', 'each ends a level', { default: '/:', parse: delimitersOf }],
    tags: ['--tags', 'group by hash tag, across prefixes'],
    limit: ['--limit <n>', 'maximum number of rows', { default: '20', parse: rowsOf }],
    hex: [hexFlag.hex[0], 'prefixes and tags are hexadecimal'],
  },
  takesReadLevel: true,
  inapplicable: (_, { tags }) => [tags && [['depth', 'delimiters'], 'with --tags']],
  async run(context, args, options) {
    const { output, globals } = context;
    const { tags, hex, delimiters } = options;
    const prefix = bytesOf(args[0] ?? '', 'the prefix', options);
    const { admin } = await context.database();
    const { keySizes } = await import('@flotilla/client/internal/key-sizes');
    const progress = new Progress(output, 'keys');
    const sizes = await keySizes(admin.core, {
      ...globals.read,
      prefix,
      by: tags ? 'tag' : options.depth,
      delimiters,
      rowsMax: options.limit,
      proceeds(keys) {
        progress.update(0, 0, keys);
        return true;
      },
    }).finally(() => progress.clear());
    if (sizes.errorBytes > 0)
      output.warn(
        `there are too many ${tags ? 'tags' : 'prefixes'} to count exactly, so each may lack up to ${formatBytes(sizes.errorBytes)}: use a longer prefix`,
      );
    // The sizes of keys need no role.
    const disk = await admin.diskUse().catch((error: Error) => {
      output.warn(`the use of the disks is not shown: ${error.message}`);
      return undefined;
    });
    if (output.json) {
      const { rest, total, errorBytes } = sizes;
      const rows = sizes.rows.map(({ name, ...size }) => ({
        ...jsonField(tags ? 'tag' : 'prefix', name, hex),
        ...size,
      }));
      return output.value({ rows, rest, total, errorBytes, disk });
    }
    const nameOf = (name: Uint8Array): string =>
      tags ? tagText(name, hex) : name.length === 0 ? '(no prefix)' : printable(name, hex);
    const lines = [...sizeLines(sizes, tags ? 'TAG' : 'PREFIX', nameOf), ...(disk ? diskLines(disk) : [])];
    for (const line of lines) await output.line(line);
  },
});

function sizeLines(
  { rows, rest, total }: KeySizes,
  title: string,
  nameOf: (name: Uint8Array) => string,
): string[] {
  const cells = ({ keys, bytes }: Size, name: string): string[] => [
    formatBytes(bytes),
    formatCount(keys),
    name,
  ];
  return tableLines(
    [{ title: 'SIZE', align: 'right' }, { title: 'KEYS', align: 'right' }, { title }],
    [
      ...rows.map((row) => cells(row, nameOf(row.name))),
      ...(rest.keys > 0 ? [cells(rest, '(others)')] : []),
      cells(total, '(total)'),
    ],
  );
}

function diskLines(disk: DiskUse): string[] {
  const rows = diskRows(disk.parts).map((row) => row.toReversed());
  const note = missingStoresNote(disk);
  return [
    '',
    'The disks of all stores, for all keys:',
    ...alignedLines(['right', 'left'], rows),
    ...(note ? [note] : []),
  ];
}
