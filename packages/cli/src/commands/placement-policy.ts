import {
  formatList,
  formatPlacement,
  type PlacementPolicies,
  type PlacementPolicy,
  type PlacementScope,
  placementOf,
  withPlacement,
} from '@flotilla/base';
import type { ClusterConfig, Db } from '@flotilla/client';
import { type Context, defineCommand } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import type { Flags, OptionsOf } from '../flags.ts';
import { planRelocations, type Relocation } from '../members/relocations.ts';
import { waitForReplicas } from '../members/wait.ts';
import { tableLines } from '../text/table.ts';
import { gidOf } from './arguments.ts';

/** Shows and sets placement policies, and moves the replicas that violate a new one. */

const placementFlags = {
  survive: [
    '--survive <domain>',
    'keep a quorum when any one such domain fails',
    { choices: ['zone', 'region'] },
  ],
  regions: ['--regions <names>', 'the only regions that may hold voting replicas, separated by commas'],
  leaderRegion: ['--leader-region <name>', 'the region that leads whenever it can'],
  clear: ['--clear', 'remove the policy; with other flags, keep none of the current rules'],
  plan: ['--plan', 'dry run: show which replicas would move, and why'],
} as const satisfies Flags;
type PlacementOptions = OptionsOf<typeof placementFlags>;

export const placement = defineCommand({
  usage: 'placement [gid]',
  summary: 'show or set the placement policy of a group (0: the controller), or the default for all groups',
  examples: ['placement --survive region --leader-region eu', 'placement 1 --regions eu,us,ap --plan'],
  flags: placementFlags,
  async run(context, args, flags) {
    const scope = args[0] === undefined ? 'default' : gidOf(args[0], 0);
    const isChange = flags.clear || rulesOf(flags) !== undefined;
    if (flags.plan && !isChange)
      throw new CommandFailure('--plan needs --survive, --regions, --leader-region or --clear');
    const database = await context.database();
    await (isChange ? change(context, database, scope, flags) : show(context, database, scope));
  },
});

function rulesOf({ survive, regions, leaderRegion }: PlacementOptions): PlacementPolicy | undefined {
  const rules = { survive, regions: regions?.split(',').map((name) => name.trim()), leaderRegion };
  const given = Object.entries(rules).filter(([, value]) => value !== undefined);
  return given.length === 0 ? undefined : Object.fromEntries(given);
}

function gidsOf({ groups }: ClusterConfig): number[] {
  return [0, ...groups.map(({ gid }) => gid)];
}

async function show({ output }: Context, database: Db, scope: PlacementScope): Promise<void> {
  const [config, status] = await Promise.all([database.admin.config(), database.admin.status()]);
  const policies: PlacementPolicies = config.extensions?.placements ?? {};
  const named = Object.keys(policies).map(Number).filter(Number.isInteger);
  const gids = scope === 'default' ? [...new Set([...gidsOf(config), ...named])] : [scope];
  const relocations = planRelocations(config, status, policies, gids);
  const groups = gids.map((gid) => ({
    gid,
    policy: placementOf(policies, gid),
    isDefault: policies[gid] === undefined,
    stores:
      [config.controller, ...config.groups]
        .find((group) => group.gid === gid)
        ?.replicas.map(({ storeId }) => storeId) ?? [],
    leader: status.groups.find((group) => group.gid === gid)?.leader ?? '',
    violation: relocations.find((relocation) => relocation.gid === gid)?.reason,
  }));
  if (output.json) {
    await output.value({ default: policies.default, groups });
    return;
  }
  const located = (storeId: string): string => {
    const region = config.stores.find((store) => store.storeId === storeId)?.region;
    return region === undefined ? storeId : `${storeId} (${region})`;
  };
  const table = tableLines(
    [
      { title: 'GROUP', align: 'right' },
      { title: 'POLICY' },
      { title: 'STORES' },
      { title: 'LEADER' },
      { title: 'VIOLATION' },
    ],
    groups.map(({ gid, policy, isDefault, stores, leader, violation = '' }) => [
      String(gid),
      isDefault ? 'default' : formatPlacement(policy),
      stores.map(located).join(', ') || 'not joined',
      located(leader),
      violation,
    ]),
  );
  const head = `default placement: ${formatPlacement(placementOf(policies, 'default'))}`;
  for (const line of [head, '', ...table]) await output.line(line);
}

async function change(
  context: Context,
  database: Db,
  scope: PlacementScope,
  flags: PlacementOptions,
): Promise<void> {
  const { output } = context;
  const [config, status] = await Promise.all([database.admin.config(), database.admin.status()]);
  const before = config.extensions?.placements;
  const policy = flags.clear ? rulesOf(flags) : { ...placementOf(before, scope), ...rulesOf(flags) };
  const result = await database.admin.setPlacement(scope, policy, { plan: flags.plan });
  const policies = withPlacement(before, scope, policy);
  const gids = scope === 'default' ? gidsOf(config).filter((gid) => policies[gid] === undefined) : [scope];
  const relocations = planRelocations(config, status, policies, gids);
  const lines = [...result.message.split('\n'), ...relocations.map(relocationText)];
  if (output.json) await output.value({ ...result, relocations });
  else for (const line of lines) await output.line(flags.plan ? `plan: ${line}` : line);
  await output.flush();
  if (flags.plan) return;
  // One group at a time, because the copies share the links between regions.
  for (const { gid, to } of relocations) {
    if (to === undefined) continue;
    await database.admin.setReplicas(gid, to);
    await waitForReplicas(context, database, { gid });
  }
  const left = planRelocations(await database.admin.config(), status, policies, gids).map(({ gid }) => gid);
  if (left.length > 0) {
    const groups = `${left.length === 1 ? 'group' : 'groups'} ${formatList(left)}`;
    throw new CommandFailure(`the policy is set, but not met by ${groups}: see flotilla doctor`);
  }
}

function relocationText({ gid, reason, from, to }: Relocation): string {
  if (to === undefined) return `group ${gid} cannot meet the policy on the running stores: ${reason}`;
  return `group ${gid} moves from ${from.join(', ')} to ${to.join(', ')}: ${reason}`;
}
