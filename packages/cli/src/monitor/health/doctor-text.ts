import { formatBytes, plural } from '@flotilla/base';
import type { ClusterStatus } from '@flotilla/client';
import { problemLines, standbyLines } from './status-text.ts';
import { latencyText } from './top-text.ts';

/** Renders each finding with its details and fix, followed by the measurements. */
export function doctorLines(status: ClusterStatus): string[] {
  const { headline, problems } = status;
  const lines = [headline, ''];
  for (const problem of problems) {
    const [what = '', ...rest] = problemLines(problem);
    lines.push(problem.severity === 'advice' ? `Advice: ${what}` : what, ...rest, '');
  }
  if (problems.length === 0) lines.push('No problems found.', '');
  lines.push('Measured:', ...[...standbyLines(status), ...measured(status)].map((fact) => `  ${fact}`));
  return lines;
}

function syncText({ storeId, syncMs }: { readonly storeId: string; readonly syncMs: number }): string {
  if (syncMs === 0) return 'no recent writes';
  return `the slowest log commit takes ${latencyText(syncMs)}, on ${storeId}`;
}

function measured({ stores, groups, moves }: ClusterStatus): string[] {
  const up = stores.filter((store) => store.up);
  const extreme = (fact: (store: (typeof up)[number]) => number): (typeof up)[number] | undefined =>
    up.toSorted((one, other) => fact(other) - fact(one))[0];
  const clock = extreme(({ clockAheadMs }) => Math.abs(clockAheadMs));
  const disk = extreme(({ diskFreeBytes }) => -diskFreeBytes);
  const slow = extreme(({ syncMs }) => syncMs);
  const link = extreme(({ roundTripMs }) => roundTripMs);
  if (clock === undefined || disk === undefined || link === undefined || slow === undefined) return [];
  const replicas = groups.flatMap((group) => group.replicas);
  const active = replicas.filter(({ role }) => role !== 'unknown').length;
  return [
    `stores: ${up.length} of ${stores.length} up`,
    `replicas: ${active} of ${replicas.length} active`,
    `clocks: ${clock.storeId} has the largest offset, ${Math.round(Math.abs(clock.clockAheadMs))} ms`,
    `disks: ${disk.storeId} has the least free space, ${formatBytes(disk.diskFreeBytes)}; ${syncText(slow)}`,
    `network: the slowest round trip takes ${latencyText(link.roundTripMs)}, from ${link.storeId}`,
    `versions: ${[...new Set(up.map(({ version }) => version))].join(', ')}`,
    `moves: ${moves.length === 0 ? 'none in progress' : plural(moves.length, 'shard')}`,
  ];
}
