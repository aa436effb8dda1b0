import { formatCount, formatList, plural } from '@flotilla/base';
import type { GroupPlan, RecoveryPlan, ShardCondition } from '@flotilla/server/recovery';
import { tableLines } from '../../framework/text/table.ts';

/** The output of `recover`. */

const SHARDS_LISTED_MAX = 20;

type Action = 'keep' | 'rebuild' | 'recreate';

function actionOf({ rebuild }: GroupPlan): Action {
  if (rebuild === undefined) return 'keep';
  return rebuild.isEmpty ? 'recreate' : 'rebuild';
}

function recordsOf({ shards }: RecoveryPlan, gid: number): number {
  return shards.reduce((sum, { owner, records }) => sum + (owner === gid ? records : 0), 0);
}

function lossOf({ group, hasQuorum, lastStamp, rebuild }: GroupPlan): string {
  if (hasQuorum) return 'nothing';
  if (group.gid === 0)
    return rebuild?.isEmpty ? 'the config history, recent changes' : 'recent config changes';
  if (rebuild?.isEmpty || lastStamp === 0) return 'everything';
  return `writes after ${new Date(lastStamp).toISOString()}`;
}

function groupRow(plan: RecoveryPlan, group: GroupPlan): string[] {
  const { gid } = group.group;
  const source = group.rebuild?.storeId;
  const actions = { keep: 'keep', rebuild: `rebuild from ${source}`, recreate: `recreate on ${source}` };
  return [
    gid === 0 ? 'controller' : String(gid),
    `${group.survivors} of ${group.members}`,
    actions[actionOf(group)],
    gid === 0 ? '-' : formatCount(recordsOf(plan, gid)),
    lossOf(group),
  ];
}

function shardLines({ shards }: RecoveryPlan, condition: ShardCondition, what: string): string[] {
  const numbers = shards.filter((shard) => shard.condition === condition).map(({ shard }) => shard);
  if (numbers.length === 0) return [];
  const more = numbers.length > SHARDS_LISTED_MAX ? ', … (see --json)' : '';
  return [
    `${what}: ${numbers.length} of ${shards.length} shards (${numbers.slice(0, SHARDS_LISTED_MAX).join(', ')}${more})`,
  ];
}

export function planLines(plan: RecoveryPlan): string[] {
  const titles = ['GROUP', 'REPLICAS LEFT', 'ACTION', 'RECORDS', 'MAY LOSE'];
  const intents = plan.groups.reduce((sum, group) => sum + group.intents, 0);
  const divided = plan.shards.filter(({ sources }) => sources !== undefined).length;
  const excluded = plan.excluded.map(({ storeId }) => storeId);
  return [
    `cluster ${plan.formerClusterId}, recovered from ${formatList(plan.survivors)}`,
    ...tableLines(
      titles.map((title) => ({ title })),
      plan.groups.map((group) => groupRow(plan, group)),
    ),
    ...plan.groups.flatMap(({ group, damaged }) =>
      damaged.map(({ storeId, why }) => `corrupt, not used: group ${group.gid} on ${storeId}: ${why}`),
    ),
    ...shardLines(plan, 'stale', 'may lack recent writes'),
    ...shardLines(plan, 'partial', 'only partly copied'),
    ...shardLines(plan, 'restoring', 'to stay closed by an unfinished restore'),
    ...shardLines(plan, 'lost', 'lost, to restart empty'),
    ...(divided > 0
      ? [`to be copied out of ranges with other bounds or numbers: ${plural(divided, 'shard')}`]
      : []),
    ...(plan.endedMoves > 0 ? [`to be ended: ${plural(plan.endedMoves, 'open shard move')}`] : []),
    ...(plan.config.extensions?.doubling === undefined
      ? []
      : [`to be finished after the start: the doubling to ${plan.shards.length} shards`]),
    ...(intents > 0
      ? [
          `to be settled ${plan.committed === undefined ? 'after' : 'before'} the start: ${plural(intents, 'prepared transaction part')}`,
        ]
      : []),
    ...(plan.config.extensions?.tiering === undefined
      ? []
      : [
          `read-only until flotilla tier take-over: the cold values in ${plan.config.extensions.tiering.destination}`,
          'an older replica may refer to deleted objects: take-over lists the lost values, as does flotilla verify --cold',
        ]),
    ...(plan.placementViolations ?? []).map((text) => `placement violated after the start: ${text}`),
    ...(excluded.length > 0 ? [`to be fenced: ${formatList(excluded)}`] : []),
  ];
}

export function planJson(plan: RecoveryPlan): Readonly<Record<string, unknown>> {
  return {
    event: 'plan',
    needed: plan.isNeeded,
    clusterId: plan.formerClusterId,
    survivors: plan.survivors,
    fenced: plan.excluded.map(({ storeId }) => storeId),
    groups: plan.groups.map((each) => {
      const { group, survivors, members, hasQuorum, lastStamp, intents, stores, damaged, rebuild } = each;
      const facts = { survivors, members, hasQuorum, lastEntryMs: lastStamp, intents, stores, damaged };
      return { gid: group.gid, action: actionOf(each), source: rebuild?.storeId, ...facts };
    }),
    shards: plan.shards,
    endedMoves: plan.endedMoves,
    revisionFloor: plan.revisionFloor,
    placementViolations: plan.placementViolations,
    coldDestination: plan.config.extensions?.tiering?.destination,
  };
}
