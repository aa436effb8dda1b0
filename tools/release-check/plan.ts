// The steps that a release must pass, in their order.
import { must } from '../../packages/base/src/index.ts';
import { ORIGINS } from '../../test/compat/upgrade/origins.ts';
import { scenarioNames } from '../../test/long/kubernetes/runner.ts';
import { suites } from '../long-suites.mjs';

export interface Step {
  /** A name, or `GROUP/NAME`. */
  readonly name: string;
  /** A rough estimate for two cores. */
  readonly minutes: number;
  /** Runs in the root of the clone. */
  readonly command: readonly [file: string, ...args: string[]];
}

const CI_MINUTES = 30;
const SOAK_MINUTES = 120;
/** Each Kubernetes step builds the images, and creates and deletes its own cluster. */
const CLUSTER_MINUTES = 6;

function long(name: string, minutes: number, ...args: string[]): Step {
  return {
    name,
    minutes,
    command: [process.execPath, 'tools/bootstrap.mjs', 'tools/test-long.mjs', ...args],
  };
}

/** Divides a suite into one step for each value of an option. */
function divided(suite: string, option: string, values: readonly string[], extraMinutes = 0): Step[] {
  const minutes = Math.ceil(must(suites[suite], suite).minutes / values.length) + extraMinutes;
  return values.map((value) => long(`${suite}/${value}`, minutes, suite, option, value));
}

export function releaseSteps(): Step[] {
  const others = Object.entries(suites).filter(([name]) => !['soak', 'kubernetes', 'upgrade'].includes(name));
  const ofKind = (kind: string): Step[] =>
    others
      .filter(([, suite]) => suite.kind === kind)
      .map(([name, { minutes }]) => long(`${kind}/${name}`, minutes, name));
  return [
    // First, while the clone is fresh.
    { name: 'ci', minutes: CI_MINUTES, command: ['.ci/run'] },
    long('soak', SOAK_MINUTES + 5, 'soak', '--minutes', `${SOAK_MINUTES}`),
    ...divided('upgrade', '--from', ORIGINS),
    ...divided('kubernetes', '--only', scenarioNames, CLUSTER_MINUTES),
    ...ofKind('black-box'),
    ...ofKind('search'),
  ];
}
