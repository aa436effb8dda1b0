import type { ClusterPolicy } from '@flotilla/client';
import { durationText, parseBytes, parseDuration, sizeText } from '@flotilla/server/texts';
import type { Command } from 'commander';
import type { CommandSpec, Options } from '../command-spec.ts';
import { CommandFailure } from '../failure.ts';
import { followMoves, printMoves } from '../moves/follow.ts';
import { scaleHints } from '../scale/advice.ts';
import { gidOf, moveOf, numberOf, switchOf } from './arguments.ts';
import { planOption, printChange } from './change.ts';
import { addWatchOptions, watchPolicyLines, watchSettingsOf } from './watch-policy.ts';

/** Commands for moving shards between groups. */

const move: CommandSpec = {
  usage: 'move <shard> <gid>',
  summary: 'move one shard to a group, where it stays until the next join or leave',
  examples: ['move 17 2', 'move 0 1 --plan'],
  options: planOption,
  async run(context, args, options) {
    const shard = numberOf(args[0] as string, 'a shard');
    const gid = gidOf(args[1] as string);
    const plan = options.plan === true;
    const database = await context.database();
    await printChange(context, await database.admin.move(shard, gid, { plan }), plan);
  },
};

const rebalance: CommandSpec = {
  usage: 'rebalance',
  summary: 'balance shard counts and load across groups',
  examples: ['rebalance --plan', 'rebalance'],
  options: planOption,
  async run(context, _args, options) {
    const plan = options.plan === true;
    const database = await context.database();
    await printChange(context, await database.admin.rebalance({ plan }), plan);
    await context.output.flush();
    if (!context.output.json) for (const hint of await scaleHints(database)) context.output.note(hint);
  },
};

const moves: CommandSpec = {
  usage: 'moves',
  summary: 'list active shard moves; on a terminal, watch them until they finish',
  examples: ['moves', 'moves --all --json'],
  options: (command: Command) => {
    command
      .option('--all', 'include recently finished moves')
      .option('--watch', 'print each change until all moves finish');
  },
  async run(context, _args, options) {
    const { output } = context;
    const all = options.all === true;
    const database = await context.database();
    if (output.terminal !== undefined || options.watch === true) await followMoves(output, database, all);
    else await printMoves(output, await database.admin.moves({ all }));
  },
};

function onMove(verb: 'pause' | 'resume' | 'cancel', summary: string): CommandSpec {
  return {
    usage: `${verb} <move>`,
    summary,
    examples: [`${verb} 17`, `${verb} 17/4`],
    input: ['17 means all moves of config 17, and 17/4 its move of shard 4.'],
    async run(context, args) {
      const name = moveOf(args[0] as string);
      const database = await context.database();
      await printChange(context, await database.admin[verb](name), false);
    },
  };
}

const REPLACE_AFTER_MS_MIN = 1_000;

function replaceAfterOf(text: string): number {
  if (text === 'off') return 0;
  try {
    const ms = Math.round(parseDuration(text));
    if (ms >= REPLACE_AFTER_MS_MIN) return ms;
  } catch {}
  const least = durationText(REPLACE_AFTER_MS_MIN);
  throw new CommandFailure(
    `--replace-after: "${text}" is not a delay: use at least ${least}, like 10m, or off`,
  );
}

function rateOf(text: string): number {
  if (text === 'unlimited') return 0;
  try {
    const bytes = parseBytes(text.replace(/\/s$/, ''));
    if (bytes > 0) return bytes;
  } catch {}
  throw new CommandFailure(
    `--move-rate: "${text}" is not a rate: use bytes per second, like 16MB, or unlimited`,
  );
}

const MOVES_PER_STORE_MAX = 64;

function movesPerStoreOf(text: string): number {
  const count = Number(text);
  if (/^\d+$/.test(text) && count >= 1 && count <= MOVES_PER_STORE_MAX) return count;
  throw new CommandFailure(
    `--moves-per-store: "${text}" is not a whole number from 1 to ${MOVES_PER_STORE_MAX}`,
  );
}

function policyOf({
  auto,
  moveRate,
  movesPerStore,
  autoCompact,
  replaceAfter,
  evidence,
  ...others
}: Options): Partial<ClusterPolicy> {
  return {
    ...watchSettingsOf(others),
    ...(auto === undefined ? {} : { auto: switchOf('--auto', String(auto)) }),
    ...(moveRate === undefined ? {} : { moveBytesPerSecond: rateOf(String(moveRate)) }),
    ...(movesPerStore === undefined ? {} : { movesPerStore: movesPerStoreOf(String(movesPerStore)) }),
    ...(autoCompact === undefined ? {} : { autoCompact: switchOf('--auto-compact', String(autoCompact)) }),
    ...(evidence === undefined ? {} : { evidence: switchOf('--evidence', String(evidence)) }),
    ...(replaceAfter === undefined ? {} : { replaceAfterMs: replaceAfterOf(String(replaceAfter)) }),
  };
}

const policy: CommandSpec = {
  usage: 'policy',
  summary:
    'show or set the policy for rebalancing, shard moves, compaction, self-repair, evidence and watches',
  examples: ['policy', 'policy --auto on --move-rate 16MB --moves-per-store 2'],
  options: (command: Command) => {
    command
      .option('--auto <switch>', 'automatic rebalancing: on or off')
      .option('--move-rate <rate>', 'maximum bytes per second copied to each store, or unlimited')
      .option('--moves-per-store <n>', 'maximum concurrent moves to each store')
      .option('--auto-compact <switch>', 'automatic compaction of idle stores: on or off')
      .option('--replace-after <time>', 'rebuild the replicas of a store that is down for this long, or off')
      .option('--evidence <switch>', 'signed evidence against a store that misbehaves: on or off');
    addWatchOptions(command);
  },
  async run(context, _args, options) {
    const { output } = context;
    const change = policyOf(options);
    const database = await context.database();
    if (Object.keys(change).length > 0) {
      await printChange(context, await database.admin.policy(change), false);
      return;
    }
    const config = await database.admin.config();
    const now = config.policy;
    if (output.json) {
      await output.value(now);
      return;
    }
    const rate = now.moveBytesPerSecond === 0 ? 'unlimited' : sizeText(now.moveBytesPerSecond);
    await output.line(`auto ${now.auto ? 'on' : 'off'}`);
    await output.line(`move-rate ${rate}`);
    await output.line(`moves-per-store ${now.movesPerStore}`);
    await output.line(`auto-compact ${now.autoCompact === true ? 'on' : 'off'}`);
    await output.line(`replace-after ${now.replaceAfterMs ? durationText(now.replaceAfterMs) : 'off'}`);
    await output.line(`evidence ${now.evidence === true ? 'on' : 'off'}`);
    for (const line of watchPolicyLines(config)) await output.line(line);
  },
};

export const moveCommands: readonly CommandSpec[] = [
  move,
  moves,
  onMove('pause', 'pause shard moves or a doubling; flotilla moves shows move IDs'),
  onMove('resume', 'resume paused shard moves or a doubling'),
  onMove('cancel', 'cancel shard moves; the shards stay in their current group'),
  rebalance,
  policy,
];
