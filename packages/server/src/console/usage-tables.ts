import { EMPTY_BYTES, formatBytes, formatCount, utf8Decode } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import { keySizes, type Size } from '@flotilla/client/internal/key-sizes';
import type { Clock } from '@flotilla/ports';
import { diskRows, missingStoresNote, type UsageTable } from '@flotilla/wire';

/** The tables of the console's page Usage. They show what `flotilla top --tags` and `flotilla du` do. */

const ROWS_MAX = 50;
/** The store adds up the sizes on its own thread and heap, so both limits are lower than those of the command. */
const SCAN_MS = 3_000;
const NAMES_MAX = 4_096;

/** The parameters are bytes. `by` is `tag` or a depth, as text. */
export type UsageQuery = ReadonlyMap<string, Uint8Array>;

export type UsageTableName = 'tags' | 'sizes' | 'disk';

export const usageTables: Readonly<Record<UsageTableName, typeof sizeTable>> = {
  tags: tagTable,
  sizes: sizeTable,
  disk: diskTable,
};

function tagCell(tag: Uint8Array): { key: string } | string {
  return tag.length === 0 ? 'no tag' : { key: `7b${tag.toHex()}7d` };
}

async function tagTable({ admin }: Db): Promise<UsageTable> {
  const load = await admin.tagLoad();
  const rows = load.tags
    .slice(0, ROWS_MAX)
    .map(({ tag, storeId, reads, writes, readMs, writeMs }) => [
      tagCell(tag),
      storeId,
      ...[reads, writes].map((rate) => `${formatCount(rate)}/s`),
      ...[readMs, writeMs].map((ms) => (ms === undefined ? '–' : `${ms.toFixed(ms < 10 ? 2 : 0)} ms`)),
    ]);
  const note = missingStoresNote(load) || (rows.length === 0 ? 'no requests for keys that you may read' : '');
  return { head: ['Tag', 'Store', 'Reads', 'Writes', 'Read p99', 'Write p99'], rows, note };
}

async function diskTable({ admin }: Db): Promise<UsageTable> {
  const use = await admin.diskUse();
  return { head: ['Use', 'Size'], rows: diskRows(use.parts), note: missingStoresNote(use) };
}

async function sizeTable({ admin }: Db, query: UsageQuery, clock: Clock): Promise<UsageTable> {
  const by = Number.parseInt(utf8Decode(query.get('by') ?? EMPTY_BYTES), 10) || 'tag';
  const endMs = clock.monoMs() + SCAN_MS;
  const { rows, rest, total, errorBytes, isPartial } = await keySizes(admin.core, {
    prefix: query.get('prefix') ?? EMPTY_BYTES,
    by,
    rowsMax: ROWS_MAX,
    namesMax: NAMES_MAX,
    proceeds: () => clock.monoMs() < endMs,
    // Expired records can make a scan long without any progress.
    signal: AbortSignal.timeout(3 * SCAN_MS),
  });
  const cells = ({ keys, bytes }: Size): string[] => [formatCount(keys), formatBytes(bytes)];
  const nameOf = (name: Uint8Array): { key: string } | string =>
    by === 'tag' ? tagCell(name) : name.length === 0 ? 'no prefix' : { key: name.toHex() };
  const gaps = [
    isPartial && `only the first ${formatCount(total.keys)} keys were counted`,
    errorBytes > 0 && `each row may lack up to ${formatBytes(errorBytes)}`,
  ].filter(Boolean);
  return {
    head: [by === 'tag' ? 'Tag' : 'Prefix', 'Keys', 'Size'],
    rows: [
      ...rows.map((row) => [nameOf(row.name), ...cells(row)]),
      ...(rest.keys > 0 ? [['others', ...cells(rest)]] : []),
      ['total', ...cells(total)],
    ],
    note:
      gaps.length > 0 ? `partial result: ${gaps.join(', and ')}; use a longer prefix, or flotilla du` : '',
  };
}
