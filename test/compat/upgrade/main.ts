// Takes real stores from a release to the working tree: `npm run test:long -- upgrade`. See ../README.md.
// `--from VERSION` selects a release, and can be repeated. `--keys N` generates a dataset of that size.
// `--scenario NAME` runs only one scenario.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Checkout } from '../../support/process/checkout.ts';
import { removeDirectories } from '../../support/process/resources.ts';
import { endAll } from '../../support/process/running.ts';
import { compareVersions, installRelease } from '../releases.ts';
import { openDataset } from './dataset.ts';
import { upgradeLibrary } from './library.ts';
import { migrate } from './migration.ts';
import { progress } from './mixed-versions.ts';
import { LAST_MIGRATED_RELEASE, ORIGINS } from './origins.ts';
import { rollingUpgrade } from './rolling-upgrade.ts';
import { takeOverBesideRelease } from './takeover.ts';

const { values } = parseArgs({
  options: {
    keys: { type: 'string' },
    from: { type: 'string', multiple: true },
    scenario: { type: 'string' },
  },
});
const keys = values.keys === undefined ? undefined : Number(values.keys);
assert(keys === undefined || (Number.isSafeInteger(keys) && keys > 0), '--keys takes a positive integer');

const SCENARIO_TIMEOUT_MS = 900_000 + 3 * (keys ?? 0);

const seed = Number(process.env.FLOTILLA_SEED ?? 1);

type Scenarios = Readonly<Record<string, (release: Checkout) => Promise<void>>>;

const rolling: Scenarios = {
  rolling: (release) => rollingUpgrade(release, openDataset(keys), seed),
  takeover: takeOverBesideRelease,
  library: upgradeLibrary,
};
const migrating: Scenarios = {
  'migration-join': (release) => migrate(release, 'join'),
  'migration-leave': (release) => migrate(release, 'leave'),
};

const runs = (values.from ?? ORIGINS).flatMap((version) =>
  Object.entries(compareVersions(version, LAST_MIGRATED_RELEASE) <= 0 ? migrating : rolling)
    .filter(([name]) => name === (values.scenario ?? name))
    .map(([name, scenario]) => ({ version, name, scenario })),
);
assert(runs.length > 0, `there is no scenario ${values.scenario} for these releases`);

async function timeout(): Promise<never> {
  await sleep(SCENARIO_TIMEOUT_MS);
  throw new Error(`the scenario did not finish within ${SCENARIO_TIMEOUT_MS} ms`);
}

const releases = new Map<string, Checkout>();
try {
  for (const { version, name, scenario } of runs) {
    const release = releases.get(version) ?? installRelease(version);
    releases.set(version, release);
    progress(`== ${name} from ${version}`);
    try {
      await Promise.race([scenario(release), timeout()]);
      progress(`== ${name} from ${version}: ok`);
    } catch (error) {
      console.error(`${name} from ${version} failed with FLOTILLA_SEED=${seed}:`, error);
      process.exitCode = 1;
    } finally {
      await endAll();
    }
  }
} finally {
  removeDirectories();
}
// A scenario that timed out still has open clients.
process.exit();
