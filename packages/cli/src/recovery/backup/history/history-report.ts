import { formatCount, plural } from '@flotilla/base';
import { type Instant, isPoint, timeText } from '@flotilla/client/internal/timelines';
import type { Output } from '../../../framework/output.ts';
import type { Deletion } from './largest-deletion.ts';
import type { Change, Unseen } from './read-history.ts';

/** The output of `backup history`. Rows are printed as they are read, so the columns have fixed widths. */

interface Section {
  readonly clusterId: string;
  readonly timeline: string;
  /** Says which cluster has taken over. */
  readonly replaced: string | undefined;
}

function row(point: string, writes: string, deletes: string, before: string): string {
  return `${point.padEnd(24)}  ${writes.padStart(10)}  ${deletes.padStart(10)}  ${before}`;
}

export async function printHeader(
  output: Output,
  { clusterId, timeline, replaced }: Section,
  from: number,
  to: number,
): Promise<void> {
  if (output.json) return output.value({ event: 'cluster', clusterId, timeline, from, to });
  await output.line(`Cluster ${clusterId}, timeline ${timeline}`);
  if (replaced !== undefined) await output.line(`This is a former primary: ${replaced}.`);
  await output.line(`Changes before ${timeText(from)} and after ${timeText(to)} are not listed.`);
  await output.line(row('POINT', 'WRITES', 'DELETES', 'STATE BEFORE (--at)'));
}

export function printEntry(output: Output, entry: Change | Unseen): Promise<void> {
  if (entry.event === 'unseen') {
    const { from, to, message } = entry;
    return output.json
      ? output.value(entry)
      : output.line(`Not listed from ${timeText(from)} to ${timeText(to)}: ${message}`);
  }
  const { event, point, before, writes, deletes } = entry;
  const at = timeText(before.time);
  if (output.json)
    return output.value({ event, id: point.id, time: point.time, writes, deletes, at, beforeId: before.id });
  const remark = isPoint(before) ? '' : '  (a backup, which may already have some of these changes)';
  return output.line(row(timeText(point.time), formatCount(writes), formatCount(deletes), at + remark));
}

/** `flags` select the state before the deletion. `instants` are those of its cluster. */
export async function printDeletion(
  output: Output,
  { before, last, deletes, writes, earlierDeletes, allEarlierDeletes }: Deletion,
  flags: readonly string[],
  instants: readonly Instant[],
): Promise<void> {
  const backups = instants
    .filter((each) => !isPoint(each) && before.time < each.time && each.time < last.time)
    .map(({ id }) => id);
  if (output.json)
    return output.value({
      event: 'largest-deletion',
      from: before.time,
      to: last.time,
      deletes,
      earlierDeletes,
      allEarlierDeletes,
      flags,
      writes,
      backups,
    });
  await output.line(`The largest deletion removed ${plural(deletes, 'key')} by ${timeText(last.time)}.`);
  await output.line(`To restore the state before it, use ${flags.join(' ')}`);
  if (writes > 0) {
    await output.line(`That state lacks ${plural(writes, 'write')} from the same period as the deletion.`);
    for (const id of backups)
      await output.line(`A backup from that period may have more keys: compare with --id ${id} --plan`);
  }
  if (allEarlierDeletes > 0)
    await output.line(
      `The rows before it have ${plural(allEarlierDeletes, 'delete')} too. If the mistake began in one of them, then also restore the state before that row.`,
    );
}
