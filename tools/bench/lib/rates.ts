import { pause } from '../../../test/support/process/waits.ts';
import type { Timing } from './load.ts';

/** Returns the increase per second of each counter during a measurement whose warm-up starts now. */
export async function ratesDuring(timing: Timing, counters: () => number[]): Promise<number[]> {
  await pause(timing.warmupSeconds * 1000);
  const [startedAt, before] = [performance.now(), counters()];
  await pause(timing.seconds * 1000);
  const seconds = (performance.now() - startedAt) / 1000;
  return counters().map((count, at) => (count - (before[at] as number)) / seconds);
}
