import type { DiskSabotage, WorkerSabotage } from './sabotage.ts';
import type { Workload } from './workload/coordination/workloads.ts';
import type { FaultKind } from './world/faults.ts';

/** The options from which the schedule of a run is generated. */
export interface ScheduleOptions {
  /** Determines every random choice. An integer from 0 to 2^32 - 1. */
  readonly seed: number;
  /** Simulated seconds of load and faults. Bootstrap and the final checks add a few more. */
  readonly seconds: number;
  /** What the clients do. Default: `plain`. */
  readonly workload?: Workload;
  /** With `range`, an operator splits key ranges, and the run has no doubling. Default: `hash`. */
  readonly layout?: 'hash' | 'range';
  /** Default: `replicas`, plus 3 if shards move. */
  readonly stores?: number;
  /**
   * Voters in the controller and the initial groups, and the maximum for later groups. Values below 3 disable
   * disk loss. Default: 3.
   */
  readonly replicas?: number;
  /** Initial data groups. Default: 2, or 3 to 4 if shards move. */
  readonly groups?: number;
  /** Client processes. Default: 5. */
  readonly clients?: number;
  /** Concurrent workers in each client. Default: 3. */
  readonly workersPerClient?: number;
  /** Mean time that a worker waits between calls. Default: derived from the seed. */
  readonly thinkMs?: number;
  /**
   * Calls that each worker starts in one turn and awaits together. Default: derived from the seed, per
   * client.
   */
  readonly burst?: number;
  /** Mean interval between shard moves. If omitted, none are requested. */
  readonly movesMs?: number;
  /** Percentage of seeds that change replica counts and run self-repair. Default: 0. */
  readonly repairPercent?: number;
  /** Percentage of seeds with tiered storage and faults of its object store. Default: 0. */
  readonly tieringPercent?: number;
  /** Percentage of seeds with three regions, placement policies and regional faults. Default: 0. */
  readonly regionsPercent?: number;
  /** Percentage of seeds in which an operator doubles the shard count. Default: 0. */
  readonly doublingsPercent?: number;
  /** Percentage of seeds that turn signed evidence on. Default: 0. */
  readonly evidencePercent?: number;
  /** Percentage of seeds whose stores run as with `--lease on`. They never get the fault `leader-standstill`. Default: 0. */
  readonly leasesPercent?: number;
  /** Percentage of seeds with read replicas and incremental snapshots. Default: 0. */
  readonly learnersPercent?: number;
  /**
   * The flush interval of the state engine. With `off`, a plain map replaces the engine. Default: derived from
   * the seed.
   */
  readonly checkpointMs?: number | 'off';
  /** Restricts faults to these kinds. Default: a random subset of all kinds. */
  readonly faults?: readonly FaultKind[];
  /** A deliberate defect, used to verify that the checkers detect it. */
  readonly sabotage?: DiskSabotage | WorkerSabotage;
}
