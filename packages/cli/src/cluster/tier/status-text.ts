import { formatBytes, formatRoundedDuration, HOUR_MS, plural } from '@flotilla/base';
import type { TierStatus } from '@flotilla/client';
import { durationText } from '@flotilla/server/texts';
import { tableLines } from '../../framework/text/table.ts';

/** Sizes of one replica of each group that answered. The field names are a public interface. */
interface TierTotals {
  readonly localBytes: number;
  readonly coldBytes: number;
  /** As of the last collection. */
  readonly unreferencedBytes: number;
}

const DAY_MS = 24 * HOUR_MS;

export function totalsOf({ groups, collection }: TierStatus): TierTotals {
  return {
    localBytes: groups.reduce((sum, { localBytes }) => sum + localBytes, 0),
    coldBytes: groups.reduce((sum, { coldBytes }) => sum + coldBytes, 0),
    unreferencedBytes: collection?.unreferencedBytes ?? 0,
  };
}

export function totalsText(status: TierStatus): string {
  const { localBytes, coldBytes, unreferencedBytes } = totalsOf(status);
  return `${formatBytes(localBytes)} local, ${formatBytes(coldBytes)} cold, ${formatBytes(unreferencedBytes)} unreferenced`;
}

/** What keeps a pass or a collection from finishing, and what the last collection found wrong. */
export function problemsOf({
  groups,
  unreachable,
  collectionProblem,
  missingObjects = 0,
}: TierStatus): string[] {
  return [
    ...unreachable.map((gid) => `group ${gid}: its leader did not answer; see flotilla status`),
    ...groups.flatMap(({ gid, problem }) => (problem === undefined ? [] : `group ${gid}: ${problem}`)),
    ...(collectionProblem === undefined ? [] : [`collection: ${collectionProblem}`]),
    ...(missingObjects === 0
      ? []
      : [
          `the destination lacks ${plural(missingObjects, 'object')} with cold values; see flotilla verify --cold`,
        ]),
  ];
}

function afterText(ms: number | undefined): string {
  if (ms === undefined) return 'never';
  if (ms === 0) return '0s';
  return ms % DAY_MS === 0 ? `${ms / DAY_MS}d` : durationText(ms);
}

function ruleLines({ rules }: TierStatus): string[] {
  if (rules.length === 0) return ['There are no rules. Add one with: flotilla tier set PREFIX --after 30d'];
  const rows = rules.map(({ prefix, afterMs }) => [JSON.stringify(prefix), afterText(afterMs)]);
  return tableLines([{ title: 'PREFIX' }, { title: 'OFFLOAD AFTER' }], rows);
}

function groupLines({ groups, run }: TierStatus): string[] {
  const rows = groups.map(({ gid, localBytes, coldBytes, finishedRun, shardsDone, shardsTotal }) => {
    const between = finishedRun < run ? 'pending' : 'idle';
    const pass = shardsTotal > 0 ? `${shardsDone} of ${plural(shardsTotal, 'shard')}` : between;
    return [String(gid), formatBytes(localBytes), formatBytes(coldBytes), pass];
  });
  const sizes = ['LOCAL', 'COLD'].map((title) => ({ title, align: 'right' }) as const);
  return rows.length === 0 ? [] : tableLines([{ title: 'GROUP' }, ...sizes, { title: 'PASS' }], rows);
}

function collectionText({ collection }: TierStatus, nowMs: number): string {
  if (collection === undefined) return 'none yet';
  const { objects, objectBytes, timeMs } = collection;
  const age = formatRoundedDuration(Math.max(0, nowMs - timeMs));
  return `${plural(objects, 'object')} of ${formatBytes(objectBytes)} remained, recorded ${age} ago`;
}

export function statusLines(status: TierStatus, nowMs: number): string[] {
  if (status.destination === undefined) return ['Tiering is off. Set it up with: flotilla tier init DEST'];
  const summary = [
    `Destination: ${status.destination}`,
    `Data: ${status.unreachable.length > 0 ? 'at least ' : ''}${totalsText(status)}`,
    `Collection: ${collectionText(status, nowMs)}`,
    ...(status.retainedBytes === undefined
      ? []
      : [`Retained: ${formatBytes(status.retainedBytes)} in unreferenced objects`]),
  ];
  return [summary, ruleLines(status), groupLines(status), problemsOf(status)]
    .flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines]))
    .slice(1);
}
