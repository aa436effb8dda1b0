import { setTimeout as sleep } from 'node:timers/promises';
import type { MembersResult } from '@flotilla/client';
import type { Command } from 'commander';
import type { CommandSpec, Context } from '../command-spec.ts';
import type { Database } from '../database.ts';
import { CommandFailure } from '../failure.ts';
import { replicasUnderWay, type Watched } from '../members/progress.ts';
import { watchReplicas } from '../members/watch.ts';
import { untilSignal } from '../moves/until-signal.ts';
import { gidOf, storeIdOf } from './arguments.ts';
import { tellChange } from './change.ts';

/** Commands that bring replicas from store to store. They wait until it is done; the cluster needs nobody who waits. */

function planOption(command: Command): void {
  command.option('--plan', 'change nothing; tell which replicas would go where');
}

/** True if there is something to wait for. */
async function tellResult({ output }: Context, result: MembersResult, onlyPlan: boolean): Promise<boolean> {
  if (output.json) await output.value(result);
  else for (const line of result.message.split('\n')) await output.line(onlyPlan ? `plan: ${line}` : line);
  await output.flush();
  return !onlyPlan;
}

/** Waits until all that is watched has ended; false if a person had enough of that. */
async function wait({ output }: Context, database: Database, watched: Watched): Promise<boolean> {
  const isOver = await untilSignal((signal) =>
    watchReplicas(
      {
        signal,
        poll: async () => {
          const [config, status] = await Promise.all([database.config(), database.status()]);
          return replicasUnderWay(config, status, watched);
        },
        pause: (ms) => sleep(ms, undefined, { signal }).catch(() => {}),
      },
      output,
    ),
  );
  if (!isOver) output.note('the cluster goes on with it; the same command again shows how far it is');
  return isOver;
}

async function storesOf(database: Database, gid: number): Promise<readonly string[]> {
  const { controller, groups } = await database.config();
  const group = gid === 0 ? controller : groups.find((each) => each.gid === gid);
  return (group?.replicas ?? []).map((place) => place.storeId);
}

async function tellStores({ output }: Context, gid: number, stores: readonly string[]): Promise<void> {
  if (output.json) await output.value({ gid, stores });
  else await output.line(`group ${gid} runs on ${stores.join(', ')}`);
}

const replace: CommandSpec = {
  usage: 'replace <gid>',
  summary: 'give a group (0: the controller) a replica on another store in place of one that it has',
  examples: ['replace 1 --from s1 --to s4', 'replace 1 --cancel'],
  options: (command: Command) => {
    command
      .option('--from <store>', 'the store that gives its replica up')
      .option('--to <store>', 'the store that gets one; the same store, if its replica is damaged')
      .option('--cancel', 'leave the group where it is, unless that is too late');
    planOption(command);
  },
  async run(context, args, options) {
    const gid = gidOf(args[0] as string, 0);
    const { from, to } = options as { readonly from?: string; readonly to?: string };
    const onlyPlan = options.plan === true;
    if (options.cancel === true) {
      if (from !== undefined || to !== undefined || onlyPlan) {
        throw new CommandFailure('--cancel stands alone: a group replaces one replica at a time');
      }
      const database = await context.database();
      const wanted = await storesOf(database, gid);
      await tellResult(context, await database.cancelReplace(gid), false);
      if (!(await wait(context, database, { gid }))) return;
      const stores = await storesOf(database, gid);
      if (stores.join() !== wanted.join()) {
        throw new CommandFailure(`it was too late for that: group ${gid} runs on ${stores.join(', ')}`);
      }
      await tellStores(context, gid, stores);
      return;
    }
    if (from === undefined || to === undefined) {
      throw new CommandFailure(`name both stores: flotilla replace ${gid} --from s1 --to s4`);
    }
    const places = { from: storeIdOf(from, '--from'), to: storeIdOf(to, '--to') };
    const database = await context.database();
    const result = await database.replace(gid, places, onlyPlan);
    if (!(await tellResult(context, result, onlyPlan)) || !(await wait(context, database, { gid }))) return;
    const stores = await storesOf(database, gid);
    if (!stores.includes(places.to)) {
      throw new CommandFailure(`it was taken back meanwhile: group ${gid} runs on ${stores.join(', ')}`);
    }
    await tellStores(context, gid, stores);
  },
};

const drain: CommandSpec = {
  usage: 'drain <store>',
  summary: 'bring all replicas of a store to others, so that it can be stopped for good',
  examples: ['drain s4 --plan', 'drain s4 --undo'],
  options: (command: Command) => {
    command.option('--undo', 'let the store stay, with the replicas that it still has');
    planOption(command);
  },
  async run(context, args, options) {
    const { output } = context;
    const store = storeIdOf(args[0] as string, 'the store');
    const onlyPlan = options.plan === true;
    if (options.undo === true && onlyPlan) throw new CommandFailure('--undo and --plan exclude each other');
    const database = await context.database();
    if (options.undo === true) {
      await tellResult(context, await database.undrain(store), false);
      return;
    }
    const result = await database.drain(store, onlyPlan);
    if (!(await tellResult(context, result, onlyPlan)) || !(await wait(context, database, { store }))) return;
    if (output.json) await output.value({ store, replicas: 0 });
    else {
      await output.line(
        `store ${store} holds no replica any more: stop it for good, then: flotilla forget ${store}`,
      );
    }
  },
};

const forget: CommandSpec = {
  usage: 'forget <store>',
  summary: 'take a drained store that was stopped for good out of the cluster',
  examples: ['forget s4', 'forget s4 --json'],
  async run(context, args) {
    const store = storeIdOf(args[0] as string, 'the store');
    const database = await context.database();
    await tellChange(context, await database.forget(store), false);
  },
};

export const memberCommands: readonly CommandSpec[] = [replace, drain, forget];
