import type { Server } from './server.ts';
import { until } from './waits.ts';

/** Helpers for a `Server` that runs `backup follow --json`. */

export async function startArchiver(archiver: Server): Promise<void> {
  await archiver.spawn().line(/"event":"(created|resumed)"/);
}

/** The times of the backups or points that all processes of the archiver have reported. */
export function timesOf(archiver: Server, kind: 'created' | 'point'): number[] {
  const events = archiver.processes.flatMap(({ running }) => running.out.map((line) => JSON.parse(line)));
  return events.filter(({ event }) => event === kind).map(({ time }) => time);
}

/** Waits for a point that has all writes so far, and returns its time. `write` must change the cluster, so that one is taken. */
export async function nextPoint(archiver: Server, write: () => Promise<unknown>): Promise<string> {
  const since = Date.now();
  await write();
  const time = await until(
    'a restore point',
    () => timesOf(archiver, 'point').find((each) => each >= since),
    120_000,
  );
  return new Date(time).toISOString();
}
