import { expect, test } from 'vitest';
import { CALLERS, CLIENTS } from './cluster-shape.ts';
import { report } from './report.ts';
import { shrink } from './shrink.ts';
import { caseOptions, caseText, readCase } from './sim-case.ts';
import { simOptions } from './sim-options.ts';
import { seedOptions } from './sim-seeds.ts';
import { SABOTAGE_SEEDS } from './simulation.fixture.ts';
import { runOnce, type SimulationResult } from './simulation.ts';
import type { SimulationOptions } from './simulation-input.ts';

// Uses sabotage in place of a real bug to test the path from a failure to a minimal reproduction.

const BUDGET_MS = 60_000;
const ACTIONS_MAX = 10;

/** The first failure needs load, so its runs are slow. Its shrinking ends as soon as it has few enough actions. */
const planted = [
  ['a client that retries an indeterminate write as a new write', 'blind-retry', ACTIONS_MAX],
  ['a disk that is wiped on restart', 'disk-blank', -1],
] as const;

function firstFailure(sabotage: SimulationOptions['sabotage']): [SimulationOptions, SimulationResult] {
  for (const seed of SABOTAGE_SEEDS) {
    const options: SimulationOptions = { seed, seconds: 8, thinkMs: 40 };
    const result = runOnce({ ...options, ...(sabotage === undefined ? {} : { sabotage }) });
    if (result.failure !== undefined) return [options, result];
  }
  return expect.unreachable('no seed notices it');
}

test.each(planted)(
  `%s is replayed by the command that is printed, and shrinks to ${ACTIONS_MAX} fault actions at most`,
  { tags: 'release' },
  (_title, sabotage, enoughActions) => {
    const [options, failed] = firstFailure(sabotage);
    expect(failed.schedule.faults.length).toBeGreaterThan(ACTIONS_MAX);
    const text = report(options, failed);
    const command = /^replay: npm run sim -- (.+)$/m.exec(text)?.[1] ?? '';
    expect(text).toContain(`\nshrink: npm run sim -- ${command} --shrink`);
    expect(text).toContain('\nfirst bad event: at ');
    const parsed = simOptions(command.split(' '));
    if (parsed === undefined) return expect.unreachable('the command only asks for help');
    const again = runOnce({ ...seedOptions(0, parsed), sabotage });
    expect(again.failure?.report()).toBe(failed.failure?.report());
    expect(again.hash).toBe(failed.hash);

    // CPU time, so that other tests on the machine do not use up the budget.
    let isEnough = false;
    const nowMs = (): number => (isEnough ? Number.POSITIVE_INFINITY : process.threadCpuUsage().user / 1000);
    const run = (candidate: SimulationOptions): SimulationResult => {
      const result = runOnce(candidate);
      const actions = result.schedule.founding.length + result.schedule.faults.length;
      isEnough ||= result.failure?.checker === failed.failure?.checker && actions <= enoughActions;
      return result;
    };
    const shrunk = shrink({ ...options, sabotage }, { budgetMs: BUDGET_MS, nowMs, run });
    if (shrunk === undefined) return expect.unreachable('it fails');
    const { checker = '', message = '' } = shrunk.result.failure ?? {};
    expect(checker).toBe(failed.failure?.checker);
    const { schedule, seed, seconds, clients = CLIENTS, workersPerClient = CALLERS } = shrunk.options;
    expect(schedule.founding.length + schedule.faults.length).toBeLessThanOrEqual(ACTIONS_MAX);

    const found = { story: 'planted', checker, message, commit: '' };
    const file = caseText({ found, options: { seed, seconds, clients, workersPerClient }, schedule });
    const kept = caseOptions(readCase(file));
    const { hash } = shrunk.result;
    expect(runOnce({ ...kept, sabotage })).toMatchObject({ hash, failure: { checker, message } });
    // The case passes without the sabotage.
    expect(runOnce(kept).failure?.report()).toBeUndefined();
  },
);

test('shrinking terminates if the failure needs moves at any interval', () => {
  const [options, failed] = firstFailure('disk-blank');
  const run = ({ movesMs }: SimulationOptions): SimulationResult =>
    movesMs === undefined ? { ...failed, failure: undefined } : failed;
  const shrunk = shrink({ ...options, movesMs: 500 }, { budgetMs: 1, nowMs: () => 0, run });
  expect(shrunk).toMatchObject({ isDone: true, options: { seconds: 1, movesMs: 4_000 } });
});
