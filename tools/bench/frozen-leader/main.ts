// Compares how long a write takes after the leader's process is frozen or killed, under load and from rest. All systems run three
// members with default settings. Flotilla and its last release take turns.
//
//   npm run bench -- frozen-leader [--runs 7]
import { installRelease } from '../../../test/compat/releases.ts';
import { workingTree } from '../../../test/support/process/checkout.ts';
import { pause } from '../../../test/support/process/waits.ts';
import { withCleanUp } from '../lib/clean-up.ts';
import { median, positiveOption, printTable, progress, readOptions } from '../lib/program.ts';
import { RELEASE } from '../lib/release.ts';
import { etcdSubject } from './etcd.ts';
import { flotillaSubject } from './flotilla.ts';
import type { Leader, Subject } from './subject.ts';

const WRITING_MS = 1_000;
/** Long enough for a group to quiesce. */
const IDLE_MS = 7_000;
/** Pings and the ticks of a resting store repeat within this time. The runs are spread over it. */
const PHASE_MS = 1_000;
/** How long the leader stays frozen after the write, and how long it then gets to rejoin. */
const SETTLE_MS = 1_000;

const options = readOptions('Freezes and kills leaders, and prints how long a write then takes.', {
  runs: { fallback: '7', help: 'faults for each row' },
});
const runs = positiveOption(options, 'runs');

/** Returns the function that ends the fault. */
type Fault = (leader: Leader) => Promise<() => unknown>;

const freeze: Fault = async ({ pid }) => {
  process.kill(pid, 'SIGSTOP');
  return () => process.kill(pid, 'SIGCONT');
};

const kill: Fault = async (leader) => {
  await leader.kill?.();
  return () => leader.revive?.();
};

async function timeWrite(subject: Subject, fault: Fault, idleMs: number): Promise<number> {
  const leader = await subject.findLeader();
  for (const end = performance.now() + WRITING_MS; performance.now() < end;) await leader.write();
  await pause(idleMs);
  const begin = performance.now();
  const end = await fault(leader);
  try {
    await leader.write();
    return Math.round(performance.now() - begin);
  } finally {
    await pause(SETTLE_MS);
    await end();
    await pause(SETTLE_MS);
  }
}

/** Returns the times by subject. */
async function measure(subjects: readonly Subject[], fault: Fault, isIdle: boolean): Promise<number[][]> {
  const times = subjects.map((): number[] => []);
  for (let run = 0; run < runs; run++) {
    const idleMs = isIdle ? IDLE_MS + (PHASE_MS * run) / runs : 0;
    for (const [at, subject] of subjects.entries()) times[at]?.push(await timeWrite(subject, fault, idleMs));
    progress(`  ${times.map((each) => each.at(-1)).join(' and ')} ms`);
  }
  return times;
}

function summaryOf(times: readonly number[]): string {
  return `${median(times)} (${Math.min(...times)}–${Math.max(...times)})`;
}

await withCleanUp(async () => {
  // etcd sends heartbeats whether or not it is idle, so one row covers both cases.
  const etcd = await etcdSubject();
  const [etcdTimes = []] = await measure([etcd], freeze, false);
  await etcd.stop();
  const subjects = [await flotillaSubject(workingTree), await flotillaSubject(installRelease(RELEASE))];
  const rows: string[][] = [];
  for (const [name, fault, isIdle] of [
    ['Frozen, after writes', freeze, false],
    ['Frozen, at rest', freeze, true],
    ['Killed, at rest', kill, true],
  ] as const) {
    progress(name);
    const [times = [], released = []] = await measure(subjects, fault, isIdle);
    const ratio = (median(times) / median(released)).toFixed(2);
    rows.push([
      name,
      summaryOf(times),
      summaryOf(released),
      ratio,
      fault === freeze ? summaryOf(etcdTimes) : '',
    ]);
  }
  for (const subject of subjects) await subject.stop();
  printTable(['Leader', 'Flotilla, ms', `${RELEASE}, ms`, 'Ratio', 'etcd, ms'], rows);
});
