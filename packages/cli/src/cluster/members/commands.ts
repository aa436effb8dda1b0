import { NODE_PREFIX, storesNamed } from '@flotilla/base';
import type { ClusterConfig, Db, MembersResult } from '@flotilla/client';
import { gidOf, storeIdOf, storeListOf, storesOrNodesOf } from '../../framework/arguments.ts';
import { type CommandSpec, type Context, defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags } from '../../framework/flags.ts';
import { printChange } from '../config/change.ts';
import { canDiscard } from './can-discard.ts';
import { placementAfter, placementWarnings, type Topology } from './placement.ts';
import { placement } from './placement-policy.ts';
import { actions, maintenance } from './repair.ts';
import { waitForReplicas } from './wait.ts';

/** Membership commands. They wait for completion, but the change continues if they are interrupted. */

const planFlag = { plan: ['--plan', 'dry run: show which replicas would move'] } as const satisfies Flags;

async function printResult(
  { output }: Context,
  result: Pick<MembersResult, 'message'>,
  onlyPlan: boolean,
): Promise<void> {
  if (output.json) await output.value(result);
  else for (const line of result.message.split('\n')) await output.line(onlyPlan ? `plan: ${line}` : line);
  await output.flush();
}

type Observed = readonly [Topology, ClusterConfig];

function observe({ admin }: Db): Promise<Observed> {
  return Promise.all([admin.status(), admin.config()]);
}

function warnAboutPlacement({ output }: Context, { replicas }: MembersResult, before: Observed): void {
  for (const warning of placementWarnings(placementAfter(replicas, before[0]), ...before))
    output.note(warning);
}

async function storesOf(database: Db, gid: number): Promise<readonly string[]> {
  const { controller, groups } = await database.admin.config();
  const group = gid === 0 ? controller : groups.find((each) => each.gid === gid);
  return (group?.replicas ?? []).map((place) => place.storeId);
}

async function learnersOf(database: Db, gid: number): Promise<readonly string[]> {
  const { groups } = await database.admin.config();
  return (groups.find((each) => each.gid === gid)?.learners ?? []).map((place) => place.storeId);
}

async function printStores(context: Context, gid: number, stores: readonly string[]): Promise<void> {
  const { output } = context;
  const learners = await learnersOf(await context.database(), gid);
  const suffix = learners.length === 0 ? '' : `, with read replicas on ${learners.join(', ')}`;
  if (output.json) await output.value({ gid, stores, ...(learners.length === 0 ? {} : { learners }) });
  else await output.line(`group ${gid} runs on ${stores.join(', ')}${suffix}`);
}

async function waitForLearners(context: Context, gid: number, learners: readonly string[]): Promise<void> {
  const database = await context.database();
  await waitForReplicas(context, database, { gid, learners });
  const current = await learnersOf(database, gid);
  const gone = learners.filter((store) => !current.includes(store));
  if (gone.length > 0)
    throw new CommandFailure(
      `the change was superseded: group ${gid} has no read replica on ${gone.join(', ')}`,
    );
  await printStores(context, gid, await storesOf(database, gid));
}

function learnerListOf(text: string, flag: string): string[] {
  return text === 'none' ? [] : storeListOf(text, flag);
}

async function setLearners(
  context: Context,
  gid: number,
  wanted: string[],
  onlyPlan: boolean,
): Promise<void> {
  const database = await context.database();
  const before = await learnersOf(database, gid);
  const result = await database.admin.setLearners(gid, wanted, { plan: onlyPlan });
  await printResult(context, result, onlyPlan);
  if (onlyPlan) return;
  // Another site that is cut off must not delay this change. A repeated command follows all sites.
  await waitForLearners(
    context,
    gid,
    result.changed ? wanted.filter((store) => !before.includes(store)) : wanted,
  );
}

const replace = defineCommand({
  usage: 'replace <gid>',
  summary: 'replace a replica of a group (0: the controller) with one on another store',
  examples: ['replace 1 --from s1 --to s4', 'replace 1 --cancel'],
  flags: {
    from: ['--from <store>', 'store to remove the replica from', { parse: storeIdOf }],
    to: [
      '--to <store>',
      'store to add the replica to; use the same store to rebuild a corrupt replica',
      { parse: storeIdOf },
    ],
    cancel: ['--cancel', 'cancel the replacement in progress, if still possible'],
    ...planFlag,
  },
  async run(context, args, options) {
    const gid = gidOf(args[0], 0);
    const { from, to } = options;
    const onlyPlan = options.plan;
    if (options.cancel) {
      if (from !== undefined || to !== undefined || onlyPlan) {
        throw new CommandFailure('--cancel cannot be combined with --from, --to or --plan');
      }
      const database = await context.database();
      const wanted = await storesOf(database, gid);
      await printResult(context, await database.admin.cancelReplace(gid), false);
      await waitForReplicas(context, database, { gid });
      const stores = await storesOf(database, gid);
      if (stores.join() !== wanted.join()) {
        throw new CommandFailure(`too late to cancel: group ${gid} runs on ${stores.join(', ')}`);
      }
      await printStores(context, gid, stores);
      return;
    }
    if (from === undefined || to === undefined) {
      throw new CommandFailure(`specify both stores: flotilla replace ${gid} --from STORE --to STORE`);
    }
    const database = await context.database();
    const before = await observe(database);
    const result = await database.admin.replace(gid, { from, to }, { plan: onlyPlan });
    warnAboutPlacement(context, result, before);
    await printResult(context, result, onlyPlan);
    if (onlyPlan) return;
    if ((await learnersOf(database, gid)).includes(to)) {
      await waitForLearners(context, gid, [to]);
      return;
    }
    await waitForReplicas(context, database, { gid });
    const stores = await storesOf(database, gid);
    if (!stores.includes(to)) {
      throw new CommandFailure(`the replacement was cancelled: group ${gid} runs on ${stores.join(', ')}`);
    }
    await printStores(context, gid, stores);
  },
});

const replicas = defineCommand({
  usage: 'replicas <gid>',
  summary: 'show or set the stores that hold the voters or the read replicas of a group (0: the controller)',
  examples: ['replicas 0 --stores s1,s2,s3', 'replicas 1 --learners s4,s5 --plan'],
  flags: {
    stores: [
      '--stores <ids>',
      'all stores that are to hold a voter, separated by commas',
      { parse: storeListOf },
    ],
    learners: [
      '--learners <ids>',
      'all stores that are to hold a read replica, or none',
      { parse: learnerListOf },
    ],
    ...planFlag,
  },
  async run(context, args, options) {
    const gid = gidOf(args[0], 0);
    const onlyPlan = options.plan;
    if (options.learners !== undefined) {
      if (options.stores !== undefined)
        throw new CommandFailure('--stores and --learners are mutually exclusive: set the voters first');
      await setLearners(context, gid, options.learners, onlyPlan);
      return;
    }
    if (options.stores === undefined) {
      if (onlyPlan)
        throw new CommandFailure(`specify the stores: flotilla replicas ${gid} --stores a,b,c --plan`);
      const stores = await storesOf(await context.database(), gid);
      if (stores.length === 0) throw new CommandFailure(`there is no group ${gid}: see flotilla config`);
      await printStores(context, gid, stores);
      return;
    }
    const wanted = options.stores;
    const database = await context.database();
    const before = await observe(database);
    const result = await database.admin.setReplicas(gid, wanted, { plan: onlyPlan });
    for (const warning of placementWarnings({ [gid]: wanted }, ...before)) context.output.note(warning);
    await printResult(context, result, onlyPlan);
    if (onlyPlan) return;
    await waitForReplicas(context, database, { gid });
    const stores = await storesOf(database, gid);
    if (stores.toSorted().join() !== wanted.toSorted().join()) {
      const state = stores.length === 0 ? 'was removed' : `runs on ${stores.join(', ')}`;
      throw new CommandFailure(`the change was cancelled or superseded: group ${gid} ${state}`);
    }
    await printStores(context, gid, stores);
  },
});

const drain = defineCommand({
  usage: 'drain <stores...>',
  summary: 'move all replicas off stores or nodes so that they can be decommissioned',
  examples: ['drain s4 --plan', 'drain node:m3 --undo'],
  flags: { undo: ['--undo', 'stop draining; the store keeps its remaining replicas'], ...planFlag },
  async run(context, args, options) {
    const { output } = context;
    const names = storesOrNodesOf(args, 'the store');
    const onlyPlan = options.plan;
    if (options.undo && onlyPlan) throw new CommandFailure('--undo and --plan are mutually exclusive');
    const database = await context.database();
    if (options.undo) {
      for (const name of names) await printResult(context, await database.admin.undrain(name), false);
      return;
    }
    const before = await observe(database);
    if (onlyPlan && names.length > 1) {
      const result = await database.admin.planDrain(names);
      warnAboutPlacement(context, result, before);
      return printResult(context, result, true);
    }
    // Mark all stores before waiting, so that replicas are not copied from one of them to the next.
    for (const name of names) {
      const result = await database.admin.drain(name, { plan: onlyPlan, together: names });
      warnAboutPlacement(context, result, before);
      await printResult(context, result, onlyPlan);
    }
    if (onlyPlan) return;
    const known = (await database.admin.status()).stores;
    if (names.some((name) => storesNamed(name, known).length === 0))
      throw new CommandFailure(
        'the drain has started, but the status omits its stores: run the command again to follow it',
      );
    const stores = [...new Set(names.flatMap((name) => storesNamed(name, known)))];
    await waitForReplicas(context, database, ...stores.map((store) => ({ store })));
    for (const store of stores) {
      const text = `store ${store} holds no replica any more: shut it down, then run: flotilla forget ${store}`;
      await (output.json ? output.value({ store, replicas: 0 }) : output.line(text));
    }
  },
});

const forget = defineCommand({
  usage: 'forget <stores...>',
  summary: 'remove drained and stopped stores from the cluster',
  examples: ['forget s4', 'forget s4 --json'],
  async run(context, args) {
    const names = storesOrNodesOf(args, 'the store');
    const database = await context.database();
    const known = (await database.admin.status()).stores;
    const stores = names.flatMap((name) => {
      const named = storesNamed(name, known);
      if (named.length > 0) return named;
      if (name.startsWith(NODE_PREFIX))
        throw new CommandFailure(`${name} is not known: name its stores instead`);
      return name;
    });
    for (const store of stores) await printChange(context, await database.admin.forget(store), false);
  },
});

export const memberCommands: readonly CommandSpec[] = [
  replace,
  replicas,
  placement,
  drain,
  forget,
  canDiscard,
  maintenance,
  actions,
];
