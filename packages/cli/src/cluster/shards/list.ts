import { formatBytes, formatCount } from '@flotilla/base';
import type { ClusterConfig, ShardInfo } from '@flotilla/client';
import type { Context } from '../../framework/command-spec.ts';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { type Column, tableLines } from '../../framework/text/table.ts';

/** `flotilla shards` without an action. */

/** Quotes distinguish a key from a missing bound. A key with invisible characters is shown in hexadecimal. */
export function boundText(key: Uint8Array, isHex: boolean): string {
  const { key: text } = jsonField('key', key, isHex);
  return text === undefined || /(?! )[\p{C}\p{Z}]/u.test(text) ? printable(key, true) : JSON.stringify(text);
}

function stateOf({ shard, obstacle }: ShardInfo, { shards, extensions }: ClusterConfig): string {
  const { split } = extensions ?? {};
  if (split?.shard === shard) return split.cancelling ? 'cancelling a split' : 'splitting';
  const target = shards[shard]?.intent?.target;
  if (target !== undefined) return `moving to group ${target}`;
  return obstacle === undefined ? '' : `not split: ${obstacle}`;
}

function noteOf(shard: ShardInfo, config: ClusterConfig): string {
  return [shard.pinned ? 'pinned' : '', stateOf(shard, config)].filter((part) => part !== '').join(', ');
}

export function shardLines(shards: readonly ShardInfo[], config: ClusterConfig, isHex: boolean): string[] {
  type ShardColumn = Column & { readonly cell: (shard: ShardInfo) => string };
  const bounds: ShardColumn[] = [
    { title: 'FROM', cell: ({ from }) => (from.length === 0 ? 'start' : boundText(from, isHex)) },
    { title: 'TO', cell: ({ to }) => (to === undefined ? 'end' : boundText(to, isHex)) },
    { title: 'HASH', cell: ({ modulus, residue }) => (modulus === 1 ? '' : `${residue} mod ${modulus}`) },
  ];
  const all: ShardColumn[] = [
    { title: 'SHARD', align: 'right', cell: ({ shard }) => `${shard}` },
    ...(config.origins === undefined ? [] : bounds),
    { title: 'GROUP', align: 'right', cell: ({ gid }) => (gid === 0 ? 'none' : `${gid}`) },
    { title: 'KEYS', align: 'right', cell: ({ usage }) => (usage ? formatCount(usage.keys) : '?') },
    { title: 'SIZE', align: 'right', cell: ({ usage }) => (usage ? formatBytes(usage.bytes) : '?') },
    { title: 'OPS/S', align: 'right', cell: ({ usage }) => (usage ? formatCount(usage.operations) : '?') },
    { title: 'NOTE', cell: (shard) => noteOf(shard, config) },
  ];
  const columns = all.filter(({ cell }) => shards.some((shard) => cell(shard) !== ''));
  return tableLines(
    columns,
    shards.map((shard) => columns.map(({ cell }) => cell(shard))),
  );
}

export function shardJson({ shard, from, to, usage, ...others }: ShardInfo, isHex: boolean): object {
  return {
    shard,
    ...jsonField('from', from, isHex),
    ...(to && jsonField('to', to, isHex)),
    ...others,
    ...usage,
  };
}

export async function listShards({ output, database }: Context, isHex: boolean): Promise<void> {
  const { admin } = await database();
  const shards = await admin.shards();
  if (output.json) for (const shard of shards) await output.value(shardJson(shard, isHex));
  else for (const line of shardLines(shards, await admin.config(), isHex)) await output.line(line);
}
