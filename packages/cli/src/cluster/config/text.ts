import { plural } from '@flotilla/base';
import type { ClusterConfig, ConfigSummary } from '@flotilla/client';
import { tableLines } from '../../framework/text/table.ts';

/** Text and JSON rendering of a cluster config. */

/** `0-3,7,9-10` */
export function rangesText(numbers: readonly number[]): string {
  const parts: string[] = [];
  let begin = 0;
  for (let at = 1; at <= numbers.length; at++) {
    if (at < numbers.length && numbers[at] === (numbers[at - 1] as number) + 1) continue;
    const first = numbers[begin] as number;
    const last = numbers[at - 1] as number;
    parts.push(first === last ? String(first) : `${first}-${last}`);
    begin = at;
  }
  return parts.join(',');
}

export function timestampText(atMs: number): string {
  return atMs === 0
    ? 'unknown'
    : new Date(atMs)
        .toISOString()
        .replace('T', ' ')
        .replace(/\.\d+Z$/, 'Z');
}

/** Formats the cause and the author of a config. The bootstrap config has no author. */
function causeText({ cause, author }: { readonly cause: string; readonly author: string }): string {
  return author === '' ? cause : `${cause}, by ${author}`;
}

function shardsOf(config: ClusterConfig, gid: number): number[] {
  return config.shards.flatMap((shard, number) => (shard.owner === gid ? [number] : []));
}

function shardsText(shards: readonly number[]): string {
  return shards.length === 0 ? 'none' : `${shards.length}: ${rangesText(shards)}`;
}

function groupRow(config: ClusterConfig, group: ClusterConfig['controller']): string[] {
  const shards = shardsOf(config, group.gid);
  const voters = group.replicas.map((replica) => replica.storeId).join(',');
  const learners = group.learners?.map((replica) => replica.storeId).join(',');
  const stores = learners === undefined ? voters : `${voters} (read replicas: ${learners})`;
  const arriving = config.shards.filter((shard) => shard.intent?.target === group.gid).length;
  const notes = [arriving > 0 ? `${plural(arriving, 'shard')} arriving` : '', group.leaving ? 'leaving' : ''];
  const owned = group.gid === 0 ? 'controller' : shardsText(shards);
  return [String(group.gid), stores, owned, notes.filter((note) => note !== '').join(', ')];
}

export function configLines(config: ClusterConfig): string[] {
  const head = `config ${config.number}: ${causeText(config)} at ${timestampText(config.atMs)}`;
  const groups = tableLines(
    [{ title: 'GROUP', align: 'right' }, { title: 'STORES' }, { title: 'SHARDS' }, { title: '' }],
    [config.controller, ...config.groups].map((group) => groupRow(config, group)),
  );
  const hasRegions = config.stores.some(({ region }) => region !== undefined);
  const stores = tableLines(
    [
      { title: 'STORE' },
      { title: 'ADDRESS' },
      ...(hasRegions ? [{ title: 'REGION' }] : []),
      { title: 'ZONE' },
    ],
    config.stores.map((store) => [
      store.storeId,
      store.address,
      ...(hasRegions ? [store.region ?? ''] : []),
      store.zone,
    ]),
  );
  const unassigned = shardsOf(config, 0);
  const unowned = unassigned.length === 0 ? [] : ['', `without owner: ${shardsText(unassigned)}`];
  return [head, '', ...groups, ...unowned, '', ...stores];
}

export function summaryLine(summary: ConfigSummary): string {
  return `${summary.number}\t${timestampText(summary.atMs)}\t${causeText(summary)}`;
}

/** Keeps the config's field names. A shard's number is its array index. */
export function configJson(config: ClusterConfig): Record<string, unknown> {
  return {
    ...config,
    shards: config.shards.map(({ owner, epoch, intent }) =>
      intent === undefined ? { owner, epoch } : { owner, epoch, intent },
    ),
  };
}
