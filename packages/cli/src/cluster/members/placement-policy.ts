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
import { gidOf } from '../../framework/arguments.ts';
import { type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import { tableLines } from '../../framework/text/table.ts';
import { printChange } from '../config/change.ts';
import { placePrefix, prefixLines, showPrefix } from './placement-prefix.ts';
import { planRelocations, type Relocation } from './relocations.ts';
import { relocate } from './wait.ts';

/** Shows and sets placement policies, and moves the replicas that violate a new one. */

const placementFlags = {
  prefix: ['--prefix <prefix>', 'place the keys under this prefix; in the hash layout, it needs a hash tag'],
  join: [
    '--join <gid>',
    'with --prefix and --regions, create this group for the prefix',
    { parse: (text: string): number => gidOf(text) },
  ],
  survive: [
    '--survive <domain>',
    'keep a quorum when any one such domain fails',
    { choices: ['zone', 'region'] },
  ],
  regions: ['--regions <names>', 'the only regions that may hold voting replicas, separated by commas'],
  leaderRegion: ['--leader-region <name>', 'the region that leads whenever it can'],
  clear: ['--clear', 'remove the policy; with other flags, keep none of the current rules'],
  plan: ['--plan', 'dry run: show which replicas or shards would move, and why'],
} as const satisfies Flags;
type PlacementOptions = OptionsOf<typeof placementFlags>;

export const placement = defineCommand({
  usage: 'placement [gid]',
  summary: 'show or set the placement of all groups, of one group (0: the controller) or of a prefix',
  examples: [
    'placement --survive region --leader-region eu',
    "placement --prefix '{eu}/' --regions eu --plan",
  ],
  flags: placementFlags,
  async run(context, args, flags) {
    const scope = args[0] === undefined ? 'default' : gidOf(args[0], 0);
    const isChange = flags.clear || rulesOf(flags) !== undefined;
    if (flags.plan && !isChange)
      throw new CommandFailure('--plan needs --survive, --regions, --leader-region or --clear');
    if (flags.join !== undefined && (flags.prefix === undefined || flags.regions === undefined))
      throw new CommandFailure('--join needs --prefix and --regions');
    if (flags.prefix !== undefined) return runForPrefix(context, flags.prefix, scope, flags);
    const database = await context.database();
    await (isChange ? change(context, database, scope, flags) : show(context, database, scope));
  },
});

async function runForPrefix(
  context: Context,
  prefix: string,
  scope: PlacementScope,
  flags: PlacementOptions,
): Promise<void> {
  const { survive, leaderRegion, clear, plan } = flags;
  if (scope !== 'default' || (survive ?? leaderRegion) !== undefined)
    throw new CommandFailure(
      '--prefix cannot be combined with a group ID, --survive or --leader-region: set the policy of its group separately',
    );
  const regions = rulesOf(flags)?.regions;
  const database = await context.database();
  if (regions !== undefined) await placePrefix(context, database, { prefix, regions }, flags);
  else if (clear)
    await printChange(context, await database.admin.placePrefix(prefix, undefined, { plan }), plan);
  else await showPrefix(context, database, prefix);
}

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
  const placed = config.extensions?.prefixPlacements?.length
    ? (await database.admin.placedPrefixes()).prefixes
    : [];
  const prefixes = placed.filter((each) => scope === 'default' || each.groups.includes(scope));
  if (output.json) {
    await output.value({ default: policies.default, groups, prefixes });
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
  const rules = prefixes.length === 0 ? [] : ['', ...prefixLines(prefixes)];
  for (const line of [head, '', ...table, ...rules]) await output.line(line);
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
  await relocate(context, database, relocations);
  const left = planRelocations(await database.admin.config(), status, policies, gids).map(({ gid }) => gid);
  if (left.length > 0) {
    const groups = `${left.length === 1 ? 'group' : 'groups'} ${formatList(left)}`;
    throw new CommandFailure(`the policy is set, but not met by ${groups}: see flotilla doctor`);
  }
  if (relocations.length > 0 && !output.json) await output.line('the policy is met');
}

function relocationText({ gid, reason, from, to }: Relocation): string {
  if (to === undefined) return `group ${gid} cannot meet the policy on the running stores: ${reason}`;
  return `group ${gid} moves from ${from.join(', ')} to ${to.join(', ')}: ${reason}`;
}
