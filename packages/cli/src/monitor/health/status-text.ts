import { formatBytes, formatChoices, formatRoundedDuration, plural } from '@flotilla/base';
import type { ClusterStatus, FaultTolerance, StatusProblem } from '@flotilla/client';
import { ExitCode } from '../../framework/failure.ts';
import { tableLines } from '../../framework/text/table.ts';
import { slowCopyLines } from './slow-copies.ts';

/** Renders the cluster status: a summary and problems first, then tables. */

export const exitCodes: Readonly<Record<ClusterStatus['health'], ExitCode>> = {
  healthy: ExitCode.done,
  degraded: ExitCode.degraded,
  unavailable: ExitCode.unavailable,
};

export function statusLines(status: ClusterStatus, nowMs: number = Date.now()): string[] {
  const lines = [status.headline, ''];
  const problems = status.problems.filter(({ severity }) => severity !== 'advice');
  for (const problem of problems) lines.push(...problemLines(problem), '');
  const advice = status.problems.flatMap(({ severity, what }) => (severity === 'advice' ? `- ${what}` : []));
  if (advice.length > 0) lines.push('Recommendations are available: see flotilla doctor.', ...advice, '');
  const { clusterId, configNumber, shardCount, splitShards, moves, tolerance, lastRestorePointMs } = status;
  const { layout, split } = status;
  const shards = plural(shardCount, layout === 'range' ? 'range shard' : 'shard');
  lines.push(`cluster ${clusterId}, config ${configNumber}, ${shards}`);
  if (tolerance !== undefined) lines.push(`can fail now: ${toleranceText(tolerance)}`);
  if (lastRestorePointMs !== undefined) {
    const age = formatRoundedDuration(Math.max(0, nowMs - lastRestorePointMs));
    lines.push(`last restore point: ${new Date(lastRestorePointMs).toISOString()} (${age} ago)`);
  }
  lines.push(...standbyLines(status));
  if (splitShards !== undefined) lines.push(doublingText(shardCount, splitShards));
  if (split !== undefined) {
    const action = split.cancelling ? 'cancelling the split of' : 'splitting';
    lines.push(`${action} shard ${split.shard}: see flotilla shards`);
  }
  if (moves.length > 0) lines.push(`moving ${plural(moves.length, 'shard')}: see flotilla moves`);
  lines.push(...slowCopyLines(status.stores), '', ...storeTable(status), '', ...groupTable(status));
  return lines;
}

export function standbyLines({ standby }: ClusterStatus): string[] {
  if (standby?.point === undefined) return [];
  const { sourceClusterId, point, lagMs = 0, promotionRefusal } = standby;
  const time = new Date(point.time).toISOString();
  return [
    `standby: has cluster ${sourceClusterId} as of ${time}, a lag of ${formatRoundedDuration(lagMs)}`,
    ...(promotionRefusal ? [`a promotion would be refused: ${promotionRefusal.message}`] : []),
  ];
}

function toleranceText({ stores, nodes, zones, regions }: FaultTolerance): string {
  if (stores === 0) return 'no store';
  const counts = Object.entries({ store: stores, node: nodes, zone: zones, region: regions });
  const some = counts.flatMap(([noun, count]) => (count ? plural(count, noun) : []));
  const none = counts.flatMap(([noun, count]) => (count === 0 ? noun : []));
  return formatChoices(some) + (none.length > 0 ? `, but no ${formatChoices(none)}` : '');
}

function doublingText(shardCount: number, splitShards: number): string {
  return `doubling to ${2 * shardCount} shards: ${splitShards} of ${shardCount} have split`;
}

/** Renders a finding, its details and its fix. The command gets its own line for copying. */
export function problemLines({ what, evidence, next, command }: StatusProblem): string[] {
  const lines = [sentence(what)];
  if (evidence !== '') lines.push(`  ${sentence(evidence)}`);
  lines.push(command === '' ? `  ${sentence(next)}` : `  ${sentence(next).slice(0, -1)}:`);
  if (command !== '') lines.push(`    ${command}`);
  return lines;
}

/** A file name at the start keeps its case. */
function sentence(text: string): string {
  const first = /^\S*[./]\w/.test(text) ? text.charAt(0) : text.charAt(0).toUpperCase();
  return `${first}${text.slice(1)}${text.endsWith('?') ? '' : '.'}`;
}

/** Lists down stores first, then sorts by ID in natural order. The other stores of a node follow its first one. */
function storeTable(status: ClusterStatus): string[] {
  const sorted = [...status.stores].sort(
    (left, right) =>
      Number(left.up) - Number(right.up) ||
      left.storeId.localeCompare(right.storeId, 'en', { numeric: true }),
  );
  const stores = [...Map.groupBy(sorted, (store) => store.node || store).values()].flat();
  const hasRegions = stores.some(({ region }) => region !== undefined);
  return tableLines(
    [
      { title: 'STORE' },
      { title: 'STATE' },
      { title: 'ADDRESS' },
      { title: 'REPLICAS', align: 'right' },
      { title: 'LEADS', align: 'right' },
      { title: 'DISK FREE', align: 'right' },
      { title: 'VERSION' },
      ...(hasRegions ? [{ title: 'REGION' }] : []),
      { title: 'ZONE' },
      ...(stores.some(({ node }) => node !== undefined) ? [{ title: 'NODE' }] : []),
    ],
    stores.map((store) => [
      store.storeId,
      store.up ? 'up' : 'down',
      store.address,
      String(store.replicas),
      String(store.leaders),
      store.up ? formatBytes(store.diskFreeBytes) : '',
      store.version,
      ...(hasRegions ? [store.region ?? ''] : []),
      store.zone,
      store.node ?? '',
    ]),
  );
}

function groupTable(status: ClusterStatus): string[] {
  return tableLines(
    [
      { title: 'GROUP', align: 'right' },
      { title: 'LEADER' },
      { title: 'TERM', align: 'right' },
      { title: 'SHARDS', align: 'right' },
      { title: 'COMMIT', align: 'right' },
      { title: 'APPLIED', align: 'right' },
      { title: 'REPLICAS (match)' },
    ],
    status.groups.map((group) => [
      String(group.gid),
      group.leader === '' ? 'none' : group.leader,
      String(group.term),
      group.gid === 0 ? '-' : shardCell(group.shards, group.shardsNotServing.length),
      String(group.commitIndex),
      String(group.appliedIndex),
      [
        ...group.replicas.map((replica) => `${replica.storeId}${roleMark(replica.role)} (${replica.match})`),
        ...(group.learners ?? []).map(
          ({ storeId, role, match }) =>
            `${storeId} read replica${role === 'unknown' ? ', unknown' : ''} (${match})`,
        ),
      ].join('  '),
    ]),
  );
}

function shardCell(shards: number, missing: number): string {
  return missing === 0 ? String(shards) : `${shards} (${missing} not served)`;
}

function roleMark(role: string): string {
  if (role === 'leader') return '*';
  return role === 'follower' ? '' : ` ${role}`;
}
