import { formatBytes, formatCount, formatDuration, plural } from '@flotilla/base';
import type { Output } from '../output.ts';
import { type Column, tableLines } from '../text/table.ts';
import { type Instant, isPoint, type Period, periodsOf, timeText } from './periods.ts';

const columns: readonly Column[] = [
  { title: 'PERIOD' },
  { title: 'FROM' },
  { title: 'TO' },
  { title: 'LENGTH', align: 'right' },
  { title: 'POINTS', align: 'right' },
  { title: 'SIZE', align: 'right' },
  { title: 'CLUSTER' },
];

interface Row extends Period {
  readonly period: 'recoverable' | 'gap';
}

function withGaps(periods: readonly Period[]): Row[] {
  return periods.flatMap((each, at): Row[] => {
    const { clusterId, from } = each;
    const row: Row = { period: 'recoverable', ...each };
    const before = periods.slice(0, at).findLast((other) => other.clusterId === clusterId);
    return before === undefined
      ? [row]
      : [{ period: 'gap', clusterId, from: before.to, to: from, points: 0, fileBytes: 0 }, row];
  });
}

function cellsOf({ period, from, to, points, fileBytes, clusterId }: Row): string[] {
  const size = points === 0 ? ['', ''] : [formatCount(points), formatBytes(fileBytes)];
  return [period, timeText(from), timeText(to), formatDuration(to - from), ...size, clusterId];
}

/** Prints the recoverable periods and the gaps between them, if there are restore points. */
export async function printPeriods(output: Output, instants: readonly Instant[]): Promise<void> {
  const points = instants.filter(isPoint);
  if (points.length === 0) return;
  const rows = withGaps(periodsOf(instants));
  if (output.json) for (const row of rows) await output.value(row);
  else for (const line of ['', ...tableLines(columns, rows.map(cellsOf))]) await output.line(line);
  for (const [id, { length }] of Map.groupBy(
    points.filter(({ isBroken }) => isBroken),
    ({ backupId }) => backupId,
  )) {
    const message = `${plural(length, 'point')} of backup ${id} cannot be restored, because an earlier file is missing`;
    output.note(output.json ? JSON.stringify({ event: 'broken', id, message }) : `warning: ${message}`);
  }
}
