import {
  type ClusterConfig,
  type DoublingRecord,
  type MoveIntent,
  MovePhase,
  type ShardRecord,
} from '@flotilla/wire';
import { homeOf } from '../planner/intents.ts';
import { formatGroups, formatList, formatMove, formatRanges, plural } from '../text.ts';
import { type Decision, type Refused, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpec, CommandSpecs } from './spec.ts';

/** Applies to all open moves with this ID, or only to the move of `shard`. */
interface MoveControl<K> {
  readonly kind: K;
  readonly moveId: number;
  readonly shard: number | undefined;
}

export type MoveControlCommand = MoveControl<'cancel'> | MoveControl<'pause'> | MoveControl<'resume'>;

const control: CommandSpec<MoveControlCommand> = {
  read: field.all({ moveId: field.count, shard: field.optional(field.shard) }),
  decide: ({ config }, command) => {
    const doubling = config.extensions?.doubling;
    return doubling?.id === command.moveId
      ? controlDoubling(doubling, command)
      : controlMove(config, command);
  },
};

export const moveControlCommands: CommandSpecs<MoveControlCommand> = {
  cancel: control,
  pause: control,
  resume: control,
};

/** Cancels, pauses or resumes all open moves with one move ID, or only the move of one shard. */
function controlMove(config: ClusterConfig, command: MoveControlCommand): Decision {
  const { moveId, shard } = command;
  const open = [...config.shards.entries()].flatMap(([at, { intent }]) =>
    intent?.moveId === moveId && (shard === undefined || shard === at) ? [at] : [],
  );
  if (open.length === 0) return unknownMove(config, command);
  if (command.kind === 'cancel') {
    const bad = checkOwnersNotLeaving(config, open);
    if (bad !== undefined) return bad;
  }
  const shards = [...config.shards];
  for (const at of open) {
    const record = shards[at] as ShardRecord;
    shards[at] = actions[command.kind](record, record.intent as MoveIntent);
  }
  const changed = open.filter((at) => shards[at] !== config.shards[at]);
  if (changed.length === 0) return unchanged(`${formatMove(moveId, open)} ${states[command.kind]} already`);
  return {
    kind: 'changed',
    cause: `${command.kind} ${formatMove(moveId, changed)}`,
    message: message(config, command, changed) + missedText(config, command),
    shards,
  };
}

const states = { cancel: 'is being cancelled', pause: 'is paused', resume: 'goes on' } as const;

const actions: {
  readonly [K in MoveControlCommand['kind']]: (record: ShardRecord, intent: MoveIntent) => ShardRecord;
} = {
  /**
   * Unpins the shard and leaves it with its owner, or with the target if the cancellation is too late. A
   * cancelled first assignment is replanned when it ends.
   */
  cancel(record, intent) {
    const isDone =
      intent.phase === MovePhase.cancelling && (intent.next === 0 || intent.next === record.owner);
    if (isDone) return record;
    return { ...record, pinned: false, intent: { ...intent, phase: MovePhase.cancelling, next: 0 } };
  },
  pause: (record, intent) => (intent.paused ? record : { ...record, intent: { ...intent, paused: true } }),
  resume: (record, intent) => (intent.paused ? { ...record, intent: { ...intent, paused: false } } : record),
};

function message(
  config: ClusterConfig,
  { kind, moveId }: MoveControlCommand,
  shards: readonly number[],
): string {
  const moves = formatMove(moveId, shards);
  if (kind === 'pause') return `${moves} waits until it is resumed, unless it is past its cut-over`;
  if (kind === 'resume') return `${moves} goes on`;
  const unassigned = shards.filter((shard) => config.shards[shard]?.owner === 0).length;
  const reassignNote =
    unassigned === 0 ? '' : `; ${plural(unassigned, 'shard')} that nobody serves yet will be assigned anew`;
  return `${moves} is being cancelled: what is not past its cut-over stays where it is${reassignNote}`;
}

/**
 * Lists the shards that the command misses. A shard redirected by a join or leave keeps its old move ID, and
 * gets a new one when that move ends, so the join's ID never matches it. The config does not record which
 * command redirected a shard, so this lists all shards bound for the same groups.
 */
function missedText({ shards }: ClusterConfig, { kind, moveId, shard }: MoveControlCommand): string {
  if (kind === 'resume' || shard !== undefined) return '';
  const targets = new Set(shards.flatMap(({ intent }) => (intent?.moveId === moveId ? [intent.target] : [])));
  const missed = shards.flatMap((record, at) => {
    const { owner, intent } = record;
    const home = homeOf(record);
    if (intent === undefined || intent.moveId === moveId || home === owner || !targets.has(home)) return [];
    // A pause delays neither a cancellation nor the move that follows it.
    return intent.paused && intent.phase === MovePhase.moving ? [] : [{ at, home, id: intent.moveId }];
  });
  if (missed.length === 0) return '';
  const distinct = (numbers: readonly number[]): readonly number[] =>
    [...new Set(numbers)].sort((a, b) => a - b);
  const ids = distinct(missed.map(({ id }) => id));
  const [noun, verb] = missed.length === 1 ? ['shard', 'goes'] : ['shards', 'go'];
  return (
    `\n${noun} ${formatRanges(missed.map(({ at }) => at))} ${verb} to ${formatGroups(distinct(missed.map(({ home }) => home)))} ` +
    `all the same, by ${ids.length === 1 ? 'move' : 'moves'} ${formatList(ids)}: a shard that was redirected has another ` +
    'move id; see flotilla moves'
  );
}

function unknownMove(config: ClusterConfig, { kind, moveId, shard }: MoveControlCommand): Refused {
  const ids = new Set(config.shards.flatMap(({ intent }) => (intent === undefined ? [] : [intent.moveId])));
  const what = shard === undefined ? `move ${moveId}` : `move ${moveId} of shard ${shard}`;
  const open =
    ids.size === 0 ? 'no move is open' : `open moves: ${formatList([...ids].sort((a, b) => a - b))}`;
  return refused('unknown-move', `there is no open ${what} to ${kind}: ${open}; see flotilla moves`);
}

function checkOwnersNotLeaving(config: ClusterConfig, open: readonly number[]): Refused | undefined {
  const leaving = new Set(config.groups.filter((group) => group.leaving).map((group) => group.gid));
  const stuck = open.filter((at) => leaving.has((config.shards[at] as ShardRecord).owner));
  if (stuck.length === 0) return undefined;
  const owners = new Set(stuck.map((at) => (config.shards[at] as ShardRecord).owner));
  const gids = [...owners].sort((left, right) => left - right);
  return refused(
    'group-leaving',
    `${stuck.length === 1 ? 'shard' : 'shards'} ${formatRanges(stuck)} cannot stay at group ${formatList(gids)}, which is ` +
      'leaving: join it again with its stores to keep its shards, or move a shard elsewhere',
  );
}

function controlDoubling(doubling: DoublingRecord, { kind, shard }: MoveControlCommand): Decision {
  const name = `doubling ${doubling.id}`;
  if (kind === 'cancel' || shard !== undefined)
    return refused('doubling-open', `${name} can only be paused and resumed, and only as a whole`);
  const paused = kind === 'pause';
  const message = `${name} is ${paused ? 'paused' : 'in progress'}`;
  if (paused === doubling.paused) return unchanged(message);
  return {
    kind: 'changed',
    cause: `${kind} ${name}`,
    message,
    extensions: { doubling: { ...doubling, paused } },
  };
}
