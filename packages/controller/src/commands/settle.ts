import { must, Reader, Writer } from '@flotilla/base';
import type { ControlValue } from '@flotilla/ports';
import { type ClusterConfig, limits, type MoveIntent, MovePhase, type ShardRecord } from '@flotilla/wire';
import { poolsOf } from '@flotilla/wire/internal/pools';
import { homeOf, sendTo } from '../planner/intents.ts';
import { liveGroups } from '../planner/planner.ts';
import { planIntoPools } from '../planner/pools.ts';
import { formatMove, plural } from '../text.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import { removeDepartedGroups } from './remove-group.ts';
import type { CommandSpec, CommandSpecs } from './spec.ts';

/**
 * Reports move outcomes: `done` when the new owner serves, or the source's result, `cancelled` or `tooLate`.
 * `tooLate` also ends a pause, because a frozen shard is unavailable. For a first assignment the target's
 * results `aborted` and `active` are used instead. One report creates one config, whatever its number of
 * moves.
 */
interface Report<K> {
  readonly kind: K;
  readonly moves: readonly ReportedMove[];
}

export type ReportCommand = Report<'done'> | Report<'cancelled'> | Report<'tooLate'>;

export type MoveEnd = ReportCommand['kind'];

export interface ReportedMove {
  readonly shard: number;
  readonly moveId: number;
}

const REPORT_BYTES = 10;

/** Packs reports into bytes, because a cluster may have more shards than a control value may have elements. */
function packMoves(moves: readonly ReportedMove[]): Uint8Array {
  const out = new Writer(moves.length * REPORT_BYTES);
  for (const move of moves) {
    out.u16(move.shard);
    out.u53(move.moveId);
  }
  return out.finish();
}

function unpackMoves(value: ControlValue, where: string): readonly ReportedMove[] {
  const isPacked = value instanceof Uint8Array && value.length % REPORT_BYTES === 0;
  if (!isPacked || value.length > limits.shardCountMax * REPORT_BYTES)
    throw field.invalid(where, 'packed moves');
  const from = new Reader(value);
  const moves: ReportedMove[] = [];
  while (from.remaining > 0) moves.push({ shard: from.u16(), moveId: from.u53() });
  return moves;
}

const report: CommandSpec<ReportCommand> = {
  read: field.all({ moves: unpackMoves }),
  write: ({ moves }) => ({ moves: packMoves(moves) }),
  decide: ({ config }, { kind, moves }) => settle(config, kind, moves),
};

export const reportCommands: CommandSpecs<ReportCommand> = {
  done: report,
  cancelled: report,
  tooLate: report,
};

/**
 * Records move outcomes, as decided in the log of the source or target. Only reports for the open move count:
 * a delayed report of an earlier move would assign the shard to a group that no longer serves it.
 */
function settle(config: ClusterConfig, end: MoveEnd, reports: readonly ReportedMove[]): Decision {
  const beyond = reports.find((report) => report.shard >= config.shards.length);
  if (beyond !== undefined) {
    return refused(
      'bad-request',
      `shard ${beyond.shard} does not exist: the cluster has shards 0 to ${config.shards.length - 1}`,
    );
  }
  const ended = new Map<number, ShardRecord>();
  const byMove = new Map<number, number[]>();
  for (const { shard, moveId } of reports) {
    const record = must(config.shards[shard], 'the shard was found above');
    if (record.intent?.moveId !== moveId || ended.has(shard)) continue;
    if (end === 'tooLate' && !isPausedOrCancelling(record.intent)) continue;
    ended.set(shard, applyOutcome(record, end));
    byMove.getOrInsert(moveId, []).push(shard);
  }
  if (ended.size === 0) return unchanged('none of these moves is open');
  const shards = followUp(config, ended);
  const { groups, note } = removeDepartedGroups(config.groups, shards);
  const continuing = [...ended.keys()].filter((shard) => shards[shard]?.intent !== undefined).length;
  const onward = continuing === 0 || end === 'tooLate' ? '' : `; ${plural(continuing, 'shard')} to go on`;
  const rest = `${onward}${note}`;
  return {
    kind: 'changed',
    cause: `${causeOf(end, byMove)}${rest}`,
    message: `${plural(ended.size, 'move')} ${outcomeText[end]}${rest}`,
    shards,
    groups,
  };
}

function isPausedOrCancelling({ phase, paused }: MoveIntent): boolean {
  return phase === MovePhase.cancelling || paused;
}

const outcomeText: Readonly<Record<MoveEnd, string>> = {
  done: 'done',
  cancelled: 'cancelled',
  tooLate: 'too late to stop',
};

function applyOutcome(record: ShardRecord, end: MoveEnd): ShardRecord {
  const intent = must(record.intent, 'only an open move ends');
  switch (end) {
    case 'done':
      return { ...record, owner: intent.target, epoch: record.epoch + 1, intent: undefined };
    case 'cancelled':
      return { ...record, intent: undefined };
    case 'tooLate':
      // The source is frozen, so the shard is unavailable until the move finishes.
      return { ...record, intent: { ...intent, phase: MovePhase.moving, paused: false } };
  }
}

/**
 * Starts the next move of each shard that has one. A shard left without a live home is assigned to the
 * smallest group now, because nothing else would replan it. This happens after a cancelled first assignment,
 * or when a manual move into a group that is now leaving is cancelled too late. The home of a placed shard must
 * also be in its pool.
 */
function followUp(config: ClusterConfig, ended: ReadonlyMap<number, ShardRecord>): readonly ShardRecord[] {
  const number = config.number + 1;
  const live = liveGroups(config);
  const placed = poolsOf(config).filter(({ regions }) => regions !== undefined);
  const shards = [...config.shards];
  const unassigned = new Set<number>();
  for (const [shard, record] of ended) {
    const next = config.shards[shard]?.intent?.next ?? 0;
    const home = next === 0 ? homeOf(record) : next;
    const mayStay = (placed.find((pool) => pool.shards.includes(shard))?.gids ?? live).includes(home);
    if (!mayStay) unassigned.add(shard);
    shards[shard] = record.intent === undefined && mayStay ? sendTo(record, home, number) : record;
  }
  for (const { shard, to } of planIntoPools({ ...config, shards }, unassigned)) {
    const record = must(shards[shard], 'an unassigned shard exists');
    const { intent } = record;
    // An intent that is still open is past its commit point, so do not cancel it again.
    shards[shard] =
      intent === undefined ? sendTo(record, to, number) : { ...record, intent: { ...intent, next: to } };
  }
  return shards;
}

function causeOf(end: MoveEnd, byMove: ReadonlyMap<number, readonly number[]>): string {
  const ids = [...byMove.keys()].sort((left, right) => left - right);
  const parts = ids.slice(0, 3).map((moveId) => {
    const shards = [...(byMove.get(moveId) ?? [])].sort((left, right) => left - right);
    return `${end === 'tooLate' ? 'too late to stop' : end} ${formatMove(moveId, shards)}`;
  });
  return ids.length <= 3 ? parts.join('; ') : `${parts.join('; ')}; and more`;
}
