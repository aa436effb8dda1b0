// Compares the rates of the Keyv and Level adapters for small values with those of another version, on one store.
//
//   npm run bench -- adapters [--against 0.8.0] [--callers 1,64] [--rounds 5] [--seconds 1]
import { type Checkout, workingTree } from '../../test/support/process/checkout.ts';
import { temporaryDirectory } from '../../test/support/process/resources.ts';
import { Keyv5 } from '../keyv-suite/index.ts';
import { withCleanUp } from './lib/clean-up.ts';
import { closedLoop, type Step } from './lib/closed-loop.ts';
import { countsOption, positiveOption, progress, readOptions } from './lib/program.ts';
import { printRatios, quotients, type RatioRow } from './lib/ratios.ts';
import { RATE_KEPT, RELEASE } from './lib/release.ts';
import { checkoutOf, requireCheckout } from './slices/flotilla.ts';

const options = readOptions('Prints the calls per second of the adapters, relative to another version.', {
  against: { fallback: RELEASE, help: 'release or installed checkout' },
  callers: { fallback: '1,64', help: 'numbers of concurrent callers' },
  keys: { fallback: '10000', help: 'keys of each adapter; with few, calls wait for each other' },
  rounds: { fallback: '5', help: 'measurements of each version' },
  seconds: { fallback: '1', help: 'duration of a measurement' },
});
requireCheckout(options.against);
const callerCounts = countsOption(options, 'callers');
const keyCount = positiveOption(options, 'keys');
const rounds = positiveOption(options, 'rounds');
const seconds = positiveOption(options, 'seconds');
const SLICES = 12;
const value = 'v'.repeat(128);

/** Both versions use the same keys, each through its own client. */
async function stepsOf(
  checkout: Checkout,
  address: string,
  open: AsyncDisposableStack,
): Promise<Record<string, Step>> {
  const { connect } = await checkout.import('@flotilla/client');
  const { KeyvFlotilla } = await checkout.import('@flotilla/client/keyv');
  const { FlotillaLevel } = await checkout.import('@flotilla/client/level');
  const db = open.use(await connect({ endpoints: address, timeout: 60_000 }));
  const keyv = new Keyv5({ store: new KeyvFlotilla(db), throwOnErrors: true });
  const level = new FlotillaLevel(db, 'bench');
  const puts = (keys: readonly string[]) => keys.map((key) => ({ type: 'put' as const, key, value }));
  const all = puts(Array.from({ length: keyCount }, (_, at) => `key${at}`));
  await keyv.setMany(all);
  while (all.length > 0) await level.batch(all.splice(0, 1_000));
  const one = (random: Parameters<Step>[0]): string => `key${random(keyCount)}`;
  const ten = (random: Parameters<Step>[0]): string[] => Array.from({ length: 10 }, () => one(random));
  return {
    'Keyv get': (random) => keyv.get(one(random)),
    'Keyv set': (random) => keyv.set(one(random), value),
    'Level get': (random) => level.get(one(random)),
    'Level put': (random) => level.put(one(random), value),
    'Level getMany of 10': (random) => level.getMany(ten(random)),
    'Level batch of 10': (random) => level.batch(puts(ten(random))),
    'Level iterator of 100': (random) => level.iterator({ gte: one(random), limit: 100 }).all(),
  };
}

/** Alternates in short slices, because the speed of a shared machine changes within a second. */
async function ratesOf(callers: number, steps: readonly [Step, Step]): Promise<[number, number]> {
  const timing = { seconds: seconds / SLICES, warmupSeconds: seconds / SLICES / 10 };
  const rates: [number, number] = [0, 0];
  for (let slice = 0; slice < SLICES; slice++)
    for (const at of slice % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
      rates[at] += (await closedLoop(callers, timing, steps[at])).opsPerSecond / SLICES;
  return rates;
}

await withCleanUp(async () => {
  await using open = new AsyncDisposableStack();
  const other = checkoutOf(options.against, temporaryDirectory());
  const { address } = await workingTree.startSingleStore(temporaryDirectory(), 16);
  await workingTree.output(['join', '1', '--stores=s1', `--endpoints=${address}`, '--timeout=60s']);
  const versions = [await stepsOf(workingTree, address, open), await stepsOf(other, address, open)] as const;
  const rows: RatioRow[] = [];
  for (const call of Object.keys(versions[0])) {
    for (const callers of callerCounts) {
      const name = `${call}, ${callers} at once`;
      progress(name);
      const sides: [number, number][] = [];
      const steps = [versions[0][call], versions[1][call]] as [Step, Step];
      for (const step of steps) await closedLoop(callers, { seconds: 2 * seconds, warmupSeconds: 0 }, step);
      for (let round = 0; round < rounds; round++) sides.push(await ratesOf(callers, steps));
      rows.push({ name, ...quotients(sides), target: RATE_KEPT });
    }
  }
  printRatios(rows);
});
