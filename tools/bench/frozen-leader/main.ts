// Compares how long a write takes after the leader's process receives SIGSTOP. Both systems run three members with
// default settings, one system after the other.
//
//   npm run bench -- frozen-leader [--runs 7]
import { removeDirectories } from '../../../test/support/process/resources.ts';
import { endAll } from '../../../test/support/process/running.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { median, positiveOption, printTable, progress, readOptions } from '../lib/program.ts';
import { etcdSubject } from './etcd.ts';
import { flotillaSubject } from './flotilla.ts';
import type { Subject } from './subject.ts';

const WRITING_MS = 1_000;
/** Long enough for a group to quiesce. */
const IDLE_MS = 7_000;
/** How long the leader stays frozen after the write, and how long it then gets to rejoin. */
const SETTLE_MS = 1_000;

const options = readOptions(
  'Freezes the leaders of Flotilla and etcd, and prints how long a write then takes.',
  {
    runs: { fallback: '7', help: 'freezes for each row' },
  },
);
const runs = positiveOption(options, 'runs');

async function freeze(subject: Subject, idleMs: number): Promise<number> {
  const leader = await subject.findLeader();
  for (const end = performance.now() + WRITING_MS; performance.now() < end; ) await leader.write();
  await pause(idleMs);
  process.kill(leader.pid, 'SIGSTOP');
  try {
    const begin = performance.now();
    await leader.write();
    return Math.round(performance.now() - begin);
  } finally {
    await pause(SETTLE_MS);
    process.kill(leader.pid, 'SIGCONT');
    await pause(SETTLE_MS);
  }
}

async function measure(
  name: string,
  subject: Subject,
  idleMs: number,
): Promise<{ name: string; times: number[] }> {
  const times: number[] = [];
  while (times.length < runs) {
    times.push(await freeze(subject, idleMs));
    progress(`${name}: ${times.at(-1)} ms`);
  }
  await subject.stop();
  return { name, times };
}

try {
  // etcd sends heartbeats whether or not it is idle, so one row covers both cases.
  const etcd = await measure('etcd', await etcdSubject(), 0);
  const active = await measure('Flotilla, active groups', await flotillaSubject(), 0);
  const idle = await measure('Flotilla, idle for 7 s', await flotillaSubject(), IDLE_MS);
  printTable(
    ['System', 'Median, ms', 'Range, ms', "Ratio to etcd's median"],
    [etcd, active, idle].map(({ name, times }) => [
      name,
      `${median(times)}`,
      `${Math.min(...times)} to ${Math.max(...times)}`,
      (median(times) / median(etcd.times)).toFixed(2),
    ]),
  );
} finally {
  await endAll();
  removeDirectories();
}
