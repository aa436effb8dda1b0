import { formatList } from '@flotilla/base';
import { incarnationName, type MoveControlCommand } from '@flotilla/controller';
import { prefixViolations } from '@flotilla/controller/internal/prefix-check';
import { type ClusterConfig, clusterFormat, SERVED_FORMAT } from '@flotilla/wire';
import type { Changes } from '../admin/changes.ts';
import { formatGroups } from '../admin/findings/context.ts';
import { moveKey } from '../moves/move-order.ts';
import type { StoreContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const STEP_MS = 200;
const REPORT_MS = 5_000;

/** Whether the cluster has a format that this version does not serve. A store without a config cannot know that yet. */
export function isMigrating(config: ClusterConfig): boolean {
  return config.number > 0 && clusterFormat(config) < SERVED_FORMAT;
}

/** Says what the migration waits for, and what to do. Undefined unless the cluster is migrating. */
export function migrationText({ config, host, storeId }: StoreContext): string | undefined {
  if (!isMigrating(config())) return undefined;
  const { shards, stores } = config();
  const state = `the cluster is migrating from format ${clusterFormat(config())} to ${SERVED_FORMAT}`;
  const moving = shards.flatMap(({ owner, intent }, shard) =>
    intent === undefined ? [] : { shard, gids: [owner, intent.target] },
  );
  const moves = `${moving.length === 1 ? 'the move of shard' : 'the moves of shards'} ${formatList(moving.map(({ shard }) => shard))}`;
  const absent = stores.map((store) => store.storeId).filter((id) => id !== storeId && !host.peer(id));
  if (absent.length === 0)
    return `${state}, and waits for ${moving.length === 0 ? 'the controller group' : moves}`;
  const needed = new Set([0, ...moving.flatMap(({ gids }) => gids)]);
  const quorum = `a quorum of ${formatGroups([...needed].sort((a, b) => a - b))}`;
  const awaited =
    moving.length === 0 ? quorum : `${moves}, which ${moving.length === 1 ? 'needs' : 'need'} ${quorum}`;
  return `${state}, and waits for ${awaited}: start ${formatList(absent)} with this version, or see flotilla recover if a quorum is lost for good`;
}

export interface MigrationOptions extends StoreContext {
  readonly changes: Pick<Changes, 'decided'>;
  /** The bytes that moves have copied into the groups that this store leads. */
  readonly copiedBytes: () => number;
}

/**
 * Brings the config of an older cluster to `SERVED_FORMAT`, which `UpgradeDriver` passes on to the stores and groups.
 * Each step follows from the config alone, so a crash or a new leader only repeats one.
 */
export class Migration {
  readonly #options: MigrationOptions;
  readonly #steps: PeriodicTask;
  readonly #reports: PeriodicTask;
  /** The moves that this process has tried to cancel. One that was past its cut-over looks like any other afterwards. */
  readonly #cancelled = new Set<string>();
  #hasReported = false;

  constructor(options: MigrationOptions) {
    this.#options = options;
    this.#steps = new PeriodicTask(options.now, STEP_MS);
    this.#reports = new PeriodicTask(options.now, REPORT_MS);
  }

  tick(): void {
    const { config, host, log, copiedBytes } = this.#options;
    if (!isMigrating(config())) {
      if (this.#hasReported) log.log('info', 'migration-finished', { format: clusterFormat(config()) });
      this.#hasReported = false;
      return;
    }
    host.tickAfter();
    if (this.#reports.takeIfDue()) {
      this.#hasReported = true;
      log.log('info', 'migration-waiting', { why: migrationText(this.#options), copiedBytes: copiedBytes() });
    }
    // The controller refuses a new format while moves are open.
    const hasMoves = config().shards.some(({ intent }) => intent !== undefined);
    this.#steps.runIfDue((done) => (hasMoves ? this.#endMove(done) : this.#setFormat(done)));
  }

  #endMove(done: () => void): void {
    const { config, host, changes, log } = this.#options;
    const isLeader = host.replica(0)?.isServing === true;
    const command = isLeader ? nextMoveCommand(config(), this.#cancelled) : undefined;
    if (command === undefined) {
      done();
      return;
    }
    const { kind, moveId, shard } = command;
    const shards = config().shards.flatMap(({ intent }, at) =>
      intent?.moveId === moveId && (shard ?? at) === at ? at : [],
    );
    changes.decided(command, (reply) => {
      if (kind === 'cancel' && (reply.ok || reply.retry === 'never'))
        for (const at of shards) this.#cancelled.add(moveKey({ moveId, shard: at }));
      if (kind === 'cancel' && reply.ok) log.log('warn', 'migration-cancels-move', { moveId, shards });
      if (reply.ok) this.#steps.makeDue();
      done();
    });
  }

  /**
   * Every store asks, because the controller's leader can run 0.8.0 if a finalization was interrupted. The handshake
   * excludes all binaries that lack the format, so the command vouches for every store, and one that is down blocks nothing.
   */
  #setFormat(done: () => void): void {
    const { config, host, command } = this.#options;
    const incarnations = config().stores.map(incarnationName);
    // A new store connects before it has a config. It must not finalize a cluster that can still be rolled back.
    if ([...host.connectedPeers()].some(({ formats }) => formats[0] < SERVED_FORMAT)) done();
    else command({ kind: 'setFormat', format: SERVED_FORMAT, incarnations }, done);
  }
}

/**
 * Cancels the moves whose shards may stay with their owners, and then resumes the paused ones. A first assignment, a
 * move out of a leaving group and a move into the regions of a placed prefix can only finish.
 */
function nextMoveCommand(
  config: ClusterConfig,
  cancelled: ReadonlySet<string>,
): MoveControlCommand | undefined {
  const { shards, groups } = config;
  const staying = new Set(groups.filter(({ leaving }) => !leaving).map(({ gid }) => gid));
  const misplaced = new Set(
    prefixViolations(config).flatMap(({ shard, gid }) => (shards[shard]?.owner === gid ? shard : [])),
  );
  const moves = shards.flatMap(({ owner, intent }, shard) =>
    intent === undefined ? [] : { ...intent, shard, mayStay: staying.has(owner) && !misplaced.has(shard) },
  );
  const unwanted = moves.find((move) => move.mayStay && !cancelled.has(moveKey(move)));
  if (unwanted !== undefined) {
    const { moveId, shard } = unwanted;
    const isWhole = moves.every((move) => move.moveId !== moveId || move.mayStay);
    return { kind: 'cancel', moveId, shard: isWhole ? undefined : shard };
  }
  const paused = moves.find((move) => move.paused);
  return paused && { kind: 'resume', moveId: paused.moveId, shard: undefined };
}
