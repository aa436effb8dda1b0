import type { SplitCounts } from './checkers/moves/split-tally.ts';
import type { ProgressCounts, ProgressResult } from './progress/progress-run.ts';
import type { SimulationResult } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';
import type { TierCounts } from './tiering/reference-checker.ts';
import type { CoordinationCounts } from './workload/coordination/counts.ts';
import { formatSimTime } from './world/event-log.ts';

/** The simulator command, which differs between a source checkout and an installation. */
export const simCommand: string = import.meta.url.endsWith('.ts') ? 'npm run sim --' : 'flotilla sim';

/** Formats a failed run: the violation, the preceding events, and the replay command. */
export function report(
  options: SimulationOptions,
  result: SimulationResult,
  command: string = replayCommand(options),
): string {
  const { failure, events, virtualMs } = result;
  const story = result.story.map((event) => `  ${event}`).join('\n');
  const moment =
    failure?.atMs === undefined
      ? `${formatSimTime(virtualMs).trim()}, after event ${events}`
      : formatSimTime(failure.atMs).trim();
  return [
    `seed ${result.seed} failed`,
    failure?.report() ?? 'no check failed',
    '',
    `first bad event: at ${moment}: ${failure?.message}`,
    'last events before it:',
    story,
    '',
    `replay: ${command}`,
    `shrink: ${command} --shrink`,
  ].join('\n');
}

export function progressReport(
  { seed, layout = 'hash' }: SimulationOptions,
  { failure, story }: ProgressResult,
): string {
  return [
    `seed ${seed} failed its progress run`,
    failure?.report() ?? 'no check failed',
    '',
    'last events before it:',
    ...story.map((event) => `  ${event}`),
    '',
    `replay: ${simCommand} --seed ${seed} --layout ${layout} --progress only`,
  ].join('\n');
}

export function progressSummary(counts: Omit<ProgressCounts, 'hash' | 'virtualMs'>): string {
  const { pairs, refusals, longestPairMs, calls, longestCallMs } = counts;
  return `progress: ${pairs} pairs (${refusals} refusals, longest ${longestPairMs} ms), ${calls} calls (longest ${longestCallMs} ms)`;
}

/** Returns the command that reproduces the run. */
export function replayCommand(options: SimulationOptions): string {
  const {
    seed,
    seconds,
    movesMs = 0,
    stores,
    replicas,
    groups,
    clients,
    workersPerClient,
    thinkMs,
    burst,
    checkpointMs,
    faults,
  } = options;
  const words = [`--seed ${seed}`, `--seconds ${seconds}`, `--moves ${movesMs}`];
  const add = (name: string, value: number | string | undefined): void => {
    if (value !== undefined) words.push(`--${name} ${value}`);
  };
  add('workload', options.workload);
  add('layout', options.layout);
  add('repair', options.repairPercent ?? 0);
  add('learners', options.learnersPercent ?? 0);
  add('tiering', options.tieringPercent ?? 0);
  add('regions', options.regionsPercent ?? 0);
  add('doublings', options.doublingsPercent ?? 0);
  add('evidence', options.evidencePercent ?? 0);
  add('leases', options.leasesPercent ?? 0);
  add('stores', stores);
  add('replicas', replicas);
  add('groups', groups);
  add('clients', clients);
  add('callers', workersPerClient);
  add('think', thinkMs);
  add('burst', burst);
  add('tables', checkpointMs);
  if (faults !== undefined) words.push(`--faults ${faults.join(',')}`);
  return `${simCommand} ${words.join(' ')}`;
}

export function formatCoordination(counts: CoordinationCounts): string {
  return [
    `${counts.commits} commits (${counts.distributed} distributed)`,
    `${counts.conflicts} conflicts`,
    `${counts.unknownCommits} unknown`,
    `${counts.lockHandovers} lock handovers`,
    `${counts.watchEvents} watch events (${counts.resumedWatches} resumptions, ${counts.expiredWatches} expired)`,
    `${counts.backups} backups (${counts.backupIntents} intents in them, ${counts.failedBackups} more failed)`,
    `${counts.points} restore points`,
    ...(counts.readSnapshots
      ? [
          `${counts.readSnapshots} snapshots read (${counts.lostSnapshots} more lost, ${counts.unopenedSnapshots} not opened)`,
        ]
      : []),
    `${counts.clientCrashes} client crashes`,
    `${counts.clientPauses} client pauses`,
  ].join(', ');
}

export function formatTiering({ offloaded, relocated, recalled, deleted }: Readonly<TierCounts>): string {
  return `${offloaded} values offloaded, ${relocated} relocated, ${recalled} recalled, ${deleted} objects deleted`;
}

export function formatSplits({ done, hashed, deepest, cancelledLate, cancelled }: SplitCounts): string {
  return `${done} splits (${hashed} by hash, ${deepest} to depth 15, ${cancelledLate} cancelled too late), ${cancelled} cancelled`;
}

/** One line per seed. */
export function summary(
  result: Omit<SimulationResult, 'failure' | 'story' | 'schedule'>,
  realMs: number,
): string {
  const {
    seed,
    operations,
    unknown,
    elections,
    snapshots,
    crashes,
    powerCuts,
    faults,
    virtualMs,
    hash,
    recoveryMs,
    moves,
    coordination,
    tiering,
    splits,
  } = result;
  return [
    `seed ${String(seed).padEnd(10)}`,
    `${operations} operations (${unknown} unknown)`,
    ...(coordination === undefined ? [] : [formatCoordination(coordination)]),
    ...(tiering === undefined ? [] : [formatTiering(tiering)]),
    ...(splits === undefined ? [] : [formatSplits(splits)]),
    `${faults} faults`,
    `${moves.done} moves (${moves.hit} with faults, ${moves.cancelled} cancelled, ${moves.restarted} restarted)`,
    `${elections} elections`,
    `${snapshots} snapshots`,
    `${crashes} crashes`,
    `${powerCuts} power cuts`,
    `recovered in ${(recoveryMs / 1000).toFixed(1)} s`,
    `${(virtualMs / 1000).toFixed(1)} s in ${(realMs / 1000).toFixed(2)} s (${Math.round(virtualMs / realMs)} x)`,
    hash,
  ].join('  ');
}
