import { EMPTY_BYTES, quote, resultOf, type StoreId, type Task } from '@flotilla/base';
import type { AdminFailure, TierStatus } from '@flotilla/wire';
import { failure } from '../admin/replies.ts';
import type { StoreReport } from '../admin/status/report.ts';
import { ClusterView } from '../background/cluster-view.ts';
import { obstacleTo } from '../background/obstacles.ts';
import type { TierContext } from './context.ts';
import type { GroupService } from './group-service.ts';
import { type MeasureReply, readMeasureReply } from './messages.ts';
import { runTierTask, sleep, TaskFailure, type TaskResult } from './task.ts';

/** How long one request waits for a measurement. */
const WAIT_MS = 3_000;
const POLL_MS = 50;
/** A measurement is kept this long for the operator's next attempt. */
const KEEP_MS = 60_000;

type BytesByGroup = ReadonlyMap<number, number>;

interface Measurement {
  readonly prefix: string;
  ended?: { readonly result: TaskResult<BytesByGroup>; readonly atMs: number };
}

/** Decides whether the disks have room for the cold values under a prefix. */
export class RecallCheck {
  readonly #context: TierContext;
  readonly #groups: GroupService;
  #measurement: Measurement | undefined;

  constructor(context: TierContext, groups: GroupService) {
    this.#context = context;
    this.#groups = groups;
  }

  /**
   * Returns why a prefix cannot be recalled, if there is a reason. The prefix is scanned only if there is no room
   * for all cold values.
   */
  *problemOf(
    prefix: string,
    { groups, unreachable }: TierStatus,
    reports: ReadonlyMap<StoreId, StoreReport>,
  ): Task<AdminFailure | undefined> {
    if (unreachable.length > 0)
      throw new TaskFailure(`no leader reports the cold bytes of group ${unreachable[0]}`);
    const problem = this.#spaceProblem(
      new Map(groups.map(({ gid, coldBytes }) => [gid, coldBytes])),
      reports,
    );
    if (problem === undefined || prefix === '') return problem;
    const measurement = this.#measurementOf(prefix);
    for (let waitedMs = 0; measurement.ended === undefined; waitedMs += POLL_MS) {
      if (waitedMs >= WAIT_MS)
        throw new TaskFailure(`the cold values under ${quote(prefix)} are still being measured: try again`);
      yield* sleep(this.#context, POLL_MS);
    }
    const { result } = measurement.ended;
    if (this.#measurement === measurement) this.#measurement = undefined;
    if (!result.ok) throw new TaskFailure(result.problem);
    return this.#spaceProblem(result.value, reports);
  }

  #spaceProblem(
    coldBytes: BytesByGroup,
    reports: ReadonlyMap<StoreId, StoreReport>,
  ): AdminFailure | undefined {
    const { config, options } = this.#context;
    const work = {
      kind: 'recall',
      coldBytesByGroup: coldBytes,
      reserveBytes: options.tuning?.diskLowBytes,
    } as const;
    const obstacle = obstacleTo(work, new ClusterView(config(), reports));
    return (
      obstacle &&
      failure(
        'no-space',
        `the recall does not fit: ${obstacle.text}. Add disk space, or recall a longer prefix`,
      )
    );
  }

  #measurementOf(prefix: string): Measurement {
    const { now } = this.#context;
    const known = this.#measurement;
    if (known?.prefix === prefix && now() - (known.ended?.atMs ?? now()) < KEEP_MS) return known;
    const measurement: Measurement = { prefix };
    const ended = (result: TaskResult<BytesByGroup>): void => {
      measurement.ended = { result, atMs: now() };
    };
    this.#measurement = measurement;
    runTierTask(this.#context, this.#measure(prefix), ended, () => this.#measurement === measurement);
    return measurement;
  }

  *#measure(prefix: string): Task<BytesByGroup> {
    const totals = new Map<number, number>();
    const { config } = this.#context;
    // Splits append shards during the measurement.
    for (let shard = 0; shard < config().shards.length; shard++) {
      const gid = config().shards[shard]?.owner ?? 0;
      for (let cursor = gid === 0 ? undefined : EMPTY_BYTES; cursor !== undefined;) {
        const slice: TaskResult<MeasureReply> = yield* resultOf(
          this.#groups.call({ step: 'measure', gid, shard, cursor, prefix }, readMeasureReply),
        );
        if (!slice.ok) throw new TaskFailure(slice.problem);
        totals.set(gid, (totals.get(gid) ?? 0) + slice.value.coldBytes);
        cursor = slice.value.next;
      }
    }
    return totals;
  }
}
