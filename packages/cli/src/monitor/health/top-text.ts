import { formatBytes, formatCount } from '@flotilla/base';
import type { ClusterStatus } from '@flotilla/client';
import { type Column, tableLines } from '../../framework/text/table.ts';

/** Renders the `top` screen: cluster health, then the load of stores, users, groups and shards. */

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

interface Section {
  readonly title: string;
  readonly rows: readonly string[];
}

/** Truncates the longest lists to fit, leaving one row for the cursor. */
export function topLines(status: ClusterStatus, size: ScreenSize, pollError = ''): string[] {
  const { headline, problems, groups } = status;
  const operations = groups.reduce((sum, group) => sum + group.operations, 0);
  const head = [pollError === '' ? headline : pollError];
  for (const { severity, what } of problems) if (severity !== 'advice') head.push(`- ${what}`);
  head.push(`${formatCount(operations)} operations/s`);
  const sections = [
    storeSection(status),
    userSection(status),
    groupSection(status),
    shardSection(status),
  ].filter((section) => section.rows.length > 0);
  // Each section needs an empty line and a header.
  const left = size.rows - 1 - head.length - 2 * sections.length;
  const lines = [...head];
  for (const { title, rows } of fitted(sections, left)) lines.push('', title, ...rows);
  return clipped(lines, size);
}

export function clipped(lines: readonly string[], { columns, rows }: ScreenSize): string[] {
  return lines.slice(0, rows - 1).map((line) => (line.length < columns ? line : line.slice(0, columns - 1)));
}

/** Shortens the longest list until all fit. */
function fitted(sections: readonly Section[], rowsMax: number): readonly Section[] {
  const lengths = sections.map(({ rows }) => rows.length);
  for (let excess = lengths.reduce((sum, length) => sum + length, 0) - rowsMax; excess > 0; excess--) {
    const longest = Math.max(...lengths);
    if (longest === 0) break;
    lengths[lengths.lastIndexOf(longest)] = longest - 1;
  }
  return sections.map(({ title, rows }, at) => ({ title, rows: rows.slice(0, lengths[at]) }));
}

function section(columns: readonly Column[], cells: readonly (readonly string[])[]): Section {
  const [title = '', ...rows] = tableLines(columns, cells);
  return { title, rows };
}

function right(...titles: readonly string[]): Column[] {
  return titles.map((title) => ({ title, align: 'right' }));
}

/** Formats milliseconds, with decimals below 10. */
export function latencyText(ms: number): string {
  if (ms === 0) return '-';
  return ms < 10 ? `${ms.toFixed(ms < 1 ? 2 : 1)} ms` : `${Math.round(ms)} ms`;
}

/** Builds the table of stores. READS and WRITES are p99 latencies over the last few seconds. */
function storeSection({ stores, groups }: ClusterStatus): Section {
  const load = (storeId: string): number =>
    groups.reduce((sum, group) => sum + (group.leader === storeId ? group.operations : 0), 0);
  return section(
    [
      { title: 'STORE' },
      { title: 'STATE' },
      ...right('LEADS', 'OPS/S', 'READS', 'WRITES', 'LOG SYNC', 'ROUND TRIP', 'CLOCK', 'DISK FREE'),
    ],
    stores.map(
      ({ storeId, up, leaders, readMs, writeMs, syncMs, roundTripMs, clockAheadMs, diskFreeBytes }) =>
        up
          ? [
              storeId,
              'up',
              String(leaders),
              formatCount(load(storeId)),
              ...[readMs, writeMs, syncMs, roundTripMs].map(latencyText),
              `${clockAheadMs > 0 ? '+' : ''}${Math.round(clockAheadMs)} ms`,
              formatBytes(diskFreeBytes),
            ]
          : [storeId, 'down'],
    ),
  );
}

function userSection({ users = [] }: ClusterStatus): Section {
  return section(
    [
      { title: 'USER' },
      { title: 'STORE' },
      ...right('CONNS', 'OPS/S', 'BYTES/S', 'COST', 'REFUSED/S'),
      { title: 'BUSIEST CLIENT' },
    ],
    users.map(({ user, storeId, connections, operations, bytes, costMs, refused, busiest }) => [
      printable(user) || '(none)',
      storeId,
      String(connections),
      formatCount(Math.ceil(operations)),
      formatBytes(Math.round(bytes)),
      `${(costMs / 10).toFixed(1)} %`,
      formatCount(Math.ceil(refused)),
      printable(busiest) || '-',
    ]),
  );
}

/** Keeps control characters from the terminal. */
function printable(text: string): string {
  return text.replace(/\p{C}/gu, '?');
}

function groupSection({ groups }: ClusterStatus): Section {
  return section(
    [
      ...right('GROUP'),
      { title: 'LEADER' },
      ...right('TERM', 'SHARDS', 'OPS/S', 'COMMIT', 'FURTHEST BEHIND'),
    ],
    [...groups]
      .sort(
        (one, other) =>
          Number(other.leader === '') - Number(one.leader === '') || other.operations - one.operations,
      )
      .map(({ gid, leader, term, shards, operations, commitIndex, replicas }) => {
        const lag = Math.max(0, ...replicas.map(({ match }) => commitIndex - match));
        const name = gid === 0 ? 'controller' : String(gid);
        if (leader === '') return [name, 'none', '', String(shards)];
        const counts = [String(shards), formatCount(operations), String(commitIndex), formatCount(lag)];
        return [name, leader, String(term), ...counts];
      }),
  );
}

function shardSection({ hottest }: ClusterStatus): Section {
  return section(
    right('SHARD', 'GROUP', 'OPS/S', 'CPU', 'SIZE'),
    hottest.map(({ shard, gid, operations, cpuMs, bytes }) => [
      String(shard),
      String(gid),
      formatCount(operations),
      `${(cpuMs / 10).toFixed(1)} %`,
      formatBytes(bytes),
    ]),
  );
}
