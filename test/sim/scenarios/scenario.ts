import { utf8Encode, Xxh64 } from '@flotilla/base';
import { CheckFailure } from '@flotilla/testkit';
import { test } from 'vitest';
import { Lab, type LabOptions } from './lab.ts';
import type { NetworkKind } from './network-faults.ts';

/** Offset added to all seeds, so that nightly runs can cover new schedules. */
const SEED_OFFSET = Number(process.env.FLOTILLA_SEED ?? 0);
const REPORTED_EVENTS = 30;

export interface ScenarioOptions extends LabOptions {
  /** Defines one test per network. CI runs the first. Defaults to the reliable network only. */
  readonly networks?: readonly NetworkKind[];
}

/** Defines a scenario test. The seed is derived from the title, so tests are independent of each other. */
export function scenario(
  title: string,
  options: ScenarioOptions,
  body: (lab: Lab, network: NetworkKind) => void,
): void {
  for (const [at, network] of (options.networks ?? (['reliable'] as const)).entries()) {
    const full = network === 'reliable' ? title : `${title} (${network} network)`;
    test(full, { tags: at === 0 ? [] : ['release'] }, () => {
      runScenario(full, options, network, body);
    });
  }
}

/** Runs a scenario and returns the hash of its events, which is deterministic for a given title. */
export function runScenario(
  title: string,
  options: LabOptions,
  network: NetworkKind,
  body: (lab: Lab, network: NetworkKind) => void,
): string {
  const seed = (new Xxh64().hash(utf8Encode(title)) % 1_000_000) + SEED_OFFSET;
  let lab: Lab | undefined;
  try {
    lab = new Lab(seed, options);
    lab.degradeNetwork(network);
    body(lab, network);
    lab.finish();
    return lab.cluster.world.events.hash;
  } catch (error) {
    const lastEvents = lab?.cluster.world.events.story(REPORTED_EVENTS).map((event) => `  ${event}`) ?? [];
    const what = error instanceof CheckFailure ? error.report() : String(error);
    const replay = `FLOTILLA_SEED=${SEED_OFFSET} npm run test:integration -- test/sim/scenarios -t "${title}"`;
    const text = [what, '', 'last events:', ...lastEvents, '', `seed ${seed}; replay: ${replay}`].join('\n');
    throw new Error(text, { cause: error });
  }
}
