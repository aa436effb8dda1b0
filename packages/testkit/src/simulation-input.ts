import { checkOptions, type OptionRules } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { CHECKPOINT_MS_MAX, layouts, STORES_MAX } from './cluster-shape.ts';
import { InputError, integerOf, listOf, numberOf, oneOf, show } from './input.ts';
import type { Schedule } from './schedule.ts';
import type { ScheduleOptions } from './schedule-options.ts';
import { workloads } from './workload/coordination/workloads.ts';
import { faultKinds } from './world/faults.ts';

export interface SimulationOptions extends ScheduleOptions {
  /**
   * Replaces the generated schedule. The options for stores, groups, think time and fault kinds are then
   * ignored.
   */
  readonly schedule?: Schedule;
  /** Receives every trace event as it occurs. */
  readonly trace?: (ms: number, words: string) => void;
}

const rules: OptionRules<SimulationOptions> = {
  options: {
    seed: 'value',
    seconds: 'value',
    workload: 'value',
    layout: 'value',
    stores: 'value',
    replicas: 'value',
    groups: 'value',
    clients: 'value',
    workersPerClient: 'value',
    thinkMs: 'value',
    burst: 'value',
    movesMs: 'value',
    repairPercent: 'value',
    tieringPercent: 'value',
    regionsPercent: 'value',
    doublingsPercent: 'value',
    evidencePercent: 'value',
    leasesPercent: 'value',
    learnersPercent: 'value',
    checkpointMs: 'value',
    faults: 'value',
    sabotage: 'value',
    schedule: 'value',
    trace: 'value',
  },
};

/** Validates options, which may come from user programs. Throws a `UsageError` or an `InputError`. */
export function checkSimulationOptions(options: SimulationOptions): void {
  checkOptions('simulate', options, rules);
  const { seed, seconds, stores, groups, clients, workersPerClient, thinkMs, burst, movesMs, faults } =
    options;
  integerOf(seed, 'seed', 0, 0xffff_ffff);
  integerOf(seconds, 'seconds', 1, 3_600);
  if (options.workload !== undefined) oneOf(options.workload, 'workload', workloads);
  if (options.layout !== undefined) oneOf(options.layout, 'layout', layouts);
  if (stores !== undefined) integerOf(stores, 'stores', 1, STORES_MAX);
  if (options.replicas !== undefined) integerOf(options.replicas, 'replicas', 1, limits.replicasPerGroup);
  if (groups !== undefined) integerOf(groups, 'groups', 1, 64);
  if (clients !== undefined) integerOf(clients, 'clients', 0, 1_000);
  if (workersPerClient !== undefined) integerOf(workersPerClient, 'workersPerClient', 1, 1_000);
  if (thinkMs !== undefined) numberOf(thinkMs, 'thinkMs', 0);
  if (options.checkpointMs !== undefined && options.checkpointMs !== 'off') {
    integerOf(options.checkpointMs, 'checkpointMs', 0, CHECKPOINT_MS_MAX);
  }
  if (options.repairPercent !== undefined) integerOf(options.repairPercent, 'repairPercent', 0, 100);
  if (options.tieringPercent !== undefined) integerOf(options.tieringPercent, 'tieringPercent', 0, 100);
  if (options.learnersPercent !== undefined) integerOf(options.learnersPercent, 'learnersPercent', 0, 100);
  if (options.doublingsPercent !== undefined) integerOf(options.doublingsPercent, 'doublingsPercent', 0, 100);
  if (options.leasesPercent !== undefined) integerOf(options.leasesPercent, 'leasesPercent', 0, 100);
  if (options.evidencePercent !== undefined) integerOf(options.evidencePercent, 'evidencePercent', 0, 100);
  if (options.regionsPercent !== undefined) integerOf(options.regionsPercent, 'regionsPercent', 0, 100);
  if (burst !== undefined) integerOf(burst, 'burst', 1, 1_000);
  if (movesMs !== undefined) numberOf(movesMs, 'movesMs', 1);
  if (faults === undefined) return;
  for (const [at, kind] of listOf(faults, 'faults').entries()) {
    const isKnown = (faultKinds as readonly unknown[]).includes(kind);
    if (!isKnown)
      throw new InputError(`faults[${at}]`, `there is no kind ${show(kind)}: use ${faultKinds.join(', ')}`);
  }
}
