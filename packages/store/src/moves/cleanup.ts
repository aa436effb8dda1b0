import { groupNameText } from '@flotilla/base';
import type { Replica, ReplicaWatch } from '@flotilla/host';
import { ShardState, type ShardStatus } from '@flotilla/kv';
import { type ClusterConfig, MoveAnswer, type MoveEntry, MoveStep, MoveStepStatus } from '@flotilla/wire';
import { isLedAtAnyFormat } from '../node/data-replicas.ts';
import type { MoveContext } from './context.ts';
import { moveKey } from './move-order.ts';
import { MoveReports } from './move-reports.ts';
import { proposeStep } from './step-proposal.ts';

/** Scan interval while the config is unchanged and there is nothing to clean up. */
const IDLE_MS = 1_000;
const OPEN_MAX = 256;

/**
 * Whether the config shows a later owner than this copy's. A higher config number alone does not, because the controller
 * may have continued from an older copy of its disks.
 */
export function isSuperseded(
  { shard, epoch }: Pick<ShardStatus, 'shard' | 'epoch'>,
  config: ClusterConfig,
): boolean {
  return (config.shards[shard]?.epoch ?? 0) > epoch;
}

/**
 * Returns the cleanup step that a shard needs, if any. A missing intent proves that a move has ended only if
 * the config is newer than the move. A removed intent never returns, so the config alone is enough for any
 * leader to remove what a move left behind.
 */
export function dutyOf(
  shard: ShardStatus,
  config: ClusterConfig,
  indexBytesMax: number,
): MoveEntry | undefined {
  const { moveId, shard: number } = shard;
  const isOver = config.number > moveId && config.shards[number]?.intent?.moveId !== moveId;
  if (shard.state === ShardState.importing && isOver) return { step: MoveStep.abort, moveId, shard: number };
  if (shard.state === ShardState.frozen && isOver && isSuperseded(shard, config))
    return { step: MoveStep.forget, moveId, shard: number };
  const open = shard.openExport;
  const isOversized = open !== undefined && open.bytes > indexBytesMax && open.r0 < shard.revision;
  if (shard.state !== ShardState.serving || !isOversized) return undefined;
  return { step: MoveStep.trimExport, moveId: open.moveId, shard: number, to: shard.revision };
}

/**
 * Whether the config pauses a move that has already frozen this source. A driver that knows of the freeze
 * continues anyway. A new driver may never check: it expects no freeze for an incomplete copy, yet the copy
 * may have restarted after corruption. So the source must report to the controller that the pause came too
 * late.
 */
export function isPausedTooLate(shard: ShardStatus, config: ClusterConfig): boolean {
  const intent = config.shards[shard.shard]?.intent;
  return shard.state === ShardState.frozen && intent?.moveId === shard.moveId && intent.paused;
}

/** Cleans up after moves in the groups that this store leads. */
export class MoveCleanup {
  readonly #context: MoveContext;
  /** Unsettled proposals, keyed by group, move and shard. */
  readonly #open = new Set<string>();
  readonly #tooLate: MoveReports;
  readonly #watch: ReplicaWatch;
  #seen: ClusterConfig | undefined;
  /** The last scan found nothing, so until the config changes only groups that were active need scanning. */
  #wasClear = false;
  #nextScanAtMs = 0;

  constructor(context: MoveContext) {
    this.#context = context;
    this.#watch = context.host.watch();
    this.#tooLate = new MoveReports(context, 'tooLate');
  }

  tick(): void {
    const { host, config, now, tuning } = this.#context;
    const newest = config();
    if (newest === this.#seen && now() < this.#nextScanAtMs) return;
    const replicas = newest === this.#seen && this.#wasClear ? this.#watch() : host.replicas();
    this.#seen = newest;
    let found = 0;
    const tooLate: ShardStatus[] = [];
    for (const replica of replicas) {
      if (!isLedAtAnyFormat(replica)) continue;
      for (const shard of replica.machine.shards()) {
        if (isPausedTooLate(shard, newest)) tooLate.push(shard);
        const cleanupStep = dutyOf(shard, newest, tuning.indexBytesMax);
        if (cleanupStep === undefined) continue;
        found++;
        this.#propose(replica, cleanupStep);
      }
    }
    this.#tooLate.report(tooLate);
    this.#wasClear = found === 0 && tooLate.length === 0;
    // Check the result of these proposals on the next tick.
    this.#nextScanAtMs = found > 0 ? 0 : now() + IDLE_MS;
  }

  #propose(replica: Replica, step: MoveEntry): void {
    const name = `${groupNameText(replica.group)} ${moveKey(step)}`;
    if (this.#open.has(name) || this.#open.size >= OPEN_MAX) return;
    this.#open.add(name);
    proposeStep(this.#context, replica, step, (reply) => {
      this.#open.delete(name);
      if (reply.status === MoveStepStatus.answered) this.#log(replica, step, reply.outcome.answer);
    });
  }

  #log(replica: Replica, { step, moveId, shard }: MoveEntry, answer: MoveAnswer): void {
    const fields = { moveId, shard, group: replica.name };
    const { log } = this.#context;
    if (answer === MoveAnswer.aborted) log.log('info', 'move-aborted', fields);
    else if (answer === MoveAnswer.done) log.log('info', 'move-forgotten', fields);
    else if (answer === MoveAnswer.trimmed) log.log('warn', 'move-index-trimmed', fields);
    else log.log('warn', 'move-duty-refused', { ...fields, step, answer });
  }
}
