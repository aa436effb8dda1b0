import { formatCount } from '@flotilla/base';
import type { TagLoad } from '@flotilla/client';
import { missingStoresNote } from '@flotilla/wire';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { type Column, tableLines } from '../../framework/text/table.ts';
import { clipped, latencyText, type ScreenSize } from '../health/top-text.ts';

export function tagText(tag: Uint8Array, hex = false): string {
  return tag.length === 0 ? '(no tag)' : `{${printable(tag, hex)}}`;
}

const columns: readonly Column[] = [
  ...['READS/S', 'WRITES/S', 'READ P99', 'WRITE P99'].map((title): Column => ({ title, align: 'right' })),
  { title: 'STORE' },
  { title: 'TAG' },
];

/** Renders the screen of `top --tags`. */
export function tagLines(load: TagLoad, size: ScreenSize, pollError = ''): string[] {
  const rows = load.tags.map(({ tag, storeId, reads, writes, readMs, writeMs }) => [
    formatCount(reads),
    formatCount(writes),
    ...[readMs, writeMs].map((ms) => (ms === undefined ? '-' : latencyText(Math.max(0.01, ms)))),
    storeId,
    tagText(tag),
  ]);
  const notes = [pollError, missingStoresNote(load)].filter((note) => note !== '');
  const table = rows.length > 0 ? tableLines(columns, rows) : ['no requests for keys that you may read'];
  return clipped([...notes, ...table], size);
}

export function tagJson({ tags, missingStores }: TagLoad): object {
  return {
    tags: tags.map(({ tag, ...figures }) => ({ ...jsonField('tag', tag), ...figures })),
    missingStores,
  };
}
