import { formatBytes, formatCount, plural } from '@flotilla/base';
import type { EntryReport, LogReport, ReplicaReport, StoppedStore } from '@flotilla/server/inspect';
import type { DiscardedReport } from '@flotilla/server/internal/discarded-report';
import { jsonField, printable } from '../../framework/text/bytes.ts';
import { tableLines } from '../../framework/text/table.ts';

/** Renders the store's identity. As in every section, corruption is listed last, where it is easy to find. */

export function storeLines({ identity, damage }: Pick<StoppedStore, 'identity' | 'damage'>): string[] {
  const name =
    identity === undefined
      ? 'store with unknown identity'
      : `store ${identity.storeId} of cluster ${identity.clusterId}, incarnation ${identity.incarnation}`;
  return [name, ...corruptionLines(damage), ''];
}

function corruptionLines(damage: readonly string[]): string[] {
  return damage.map((each) => `  CORRUPT: ${each}`);
}

function groupText({ gid, incarnation }: { readonly gid: number; readonly incarnation: number }): string {
  return `${gid === 0 ? 'controller group' : `group ${gid}`}, incarnation ${incarnation}`;
}

export function logLines(log: LogReport): string[] {
  const { raftId, generation, removed, hardState, first, last, terms, commands, damage } = log;
  const lines = [groupText(log)];
  if (removed) return [...lines, `  removed: raft id ${raftId} cannot be reused on this store`, ''];
  if (raftId !== undefined) lines.push(`  raft id ${raftId}, state generation ${generation}`);
  if (hardState !== undefined) {
    const { term, vote, commit } = hardState;
    lines.push(`  term ${term}, vote ${vote === 0 ? 'none' : `for raft id ${vote}`}, commit ${commit}`);
  }
  const spans = terms.map(
    ({ term, entries, bytes }) =>
      `${plural(entries, 'entry', 'entries')} of term ${term} with ${formatBytes(bytes)}`,
  );
  lines.push(
    last < first
      ? `  no entries; the next one is ${first}`
      : `  entries ${first} to ${last}: ${spans.join(', ')}`,
  );
  const named = Object.entries(commands).map(([name, count]) => `${name} ${formatCount(count)}`);
  if (named.length > 0) lines.push(`  commands: ${named.join(', ')}`);
  lines.push(
    ...(damage.length === 0
      ? ['  all checksums match, and no entries are missing']
      : corruptionLines(damage)),
  );
  return [...lines, ''];
}

function commandsText({ parts, damage }: EntryReport, withKeys: boolean): string {
  if (damage !== undefined) return `CORRUPT: ${damage}`;
  if (withKeys) {
    return parts.map(({ name, key }) => (key === undefined ? name : `${name} ${printable(key)}`)).join(', ');
  }
  const names = parts.map(({ name }) => name);
  return [...new Set(names)]
    .map((name) => {
      const count = names.filter((each) => each === name).length;
      return count === 1 ? name : `${name} ${count}`;
    })
    .join(', ');
}

export function entryLines(entries: readonly EntryReport[], withKeys: boolean): string[] {
  return tableLines(
    [
      { title: 'INDEX', align: 'right' },
      { title: 'TERM', align: 'right' },
      { title: 'BYTES', align: 'right' },
      { title: 'COMMANDS' },
    ],
    entries.map((entry) => [
      ...[entry.index, entry.term, entry.bytes].map(String),
      commandsText(entry, withKeys),
    ]),
  );
}

export function discardedLines({ file, batches }: DiscardedReport, withKeys: boolean): string[] {
  if (batches === undefined) return [`${file}: its contents are unreadable`];
  if (batches.length === 0) return [`${file}: no entries`];
  const lines = batches.flatMap(({ gid, isCorrupt, entries }) => [
    `group ${gid}${isCorrupt ? ': the checksum does not match, so entries may be wrong or missing' : ''}`,
    ...entryLines(entries, withKeys),
  ]);
  return [file, ...lines.map((line) => `  ${line}`)];
}

export function entryJson({ parts, ...entry }: EntryReport, withKeys: boolean): Record<string, unknown> {
  const commands = parts.map(({ name, shard, key }) => ({
    name,
    shard,
    ...(withKeys && key !== undefined ? jsonField('key', key) : {}),
  }));
  return { ...entry, commands };
}

export function replicaLines(replica: ReplicaReport): string[] {
  const { generation, appliedIndex, appliedTerm, members, configNumber, shards, damage } = replica;
  const lines = [`${groupText(replica)}, generation ${generation}`];
  if (appliedIndex === undefined) lines.push('  no replica record: never initialized, or being deleted');
  else lines.push(`  applied up to ${appliedIndex}, of term ${appliedTerm}`);
  const places = members.map(
    ({ raftId, storeId, isVoter }) => `${storeId} as ${raftId}${isVoter ? '' : ' (non-voter)'}`,
  );
  if (places.length > 0) lines.push(`  members: ${places.join(', ')}`);
  if (configNumber !== undefined) lines.push(`  newest config: ${configNumber}`);
  if (shards.length > 0) lines.push(...shardTable(shards).map((line) => `  ${line}`));
  const checked = appliedIndex === undefined ? 'all checksums' : 'all checksums and totals';
  lines.push(...(damage.length === 0 ? [`  ${checked} match`] : corruptionLines(damage)));
  return [...lines, ''];
}

function shardTable(shards: ReplicaReport['shards']): string[] {
  return tableLines(
    [
      { title: 'SHARD', align: 'right' },
      { title: 'STATE' },
      { title: 'EPOCH', align: 'right' },
      { title: 'REVISION', align: 'right' },
      { title: 'RECORDS', align: 'right' },
      { title: 'BYTES', align: 'right' },
      { title: 'SESSIONS', align: 'right' },
    ],
    shards.map(({ shard, state, epoch, revision, records, bytes, sessions }) => [
      String(shard),
      state,
      String(epoch),
      String(revision),
      formatCount(records),
      formatBytes(bytes),
      formatCount(sessions),
    ]),
  );
}
