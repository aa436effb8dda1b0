import { changeOf } from '../named/mutant.ts';
import { type Row, sabotagesOf } from './sabotage.ts';
import { still } from './worlds.ts';

const outbound = changeOf('host/messaging/outbound.ts');
const queue = changeOf('host/read/read-queue.ts');
const reads = changeOf('host/read/lease-reader.ts');
const tuning = changeOf('host/tuning.ts');
const stalls = changeOf('host/loop/stall-guard.ts');
const staleness = changeOf('host/read/staleness.ts');
const service = changeOf('store/rpc/service.ts');
const lifecycle = changeOf('host/replica/lifecycle.ts');

const leased = { ...still, leasesPercent: 100 };

const rows: readonly Row[] = [
  [
    'lease-longer-than-its-promises',
    'a lease expires before the promises it depends on',
    ['leases'],
    still,
    tuning('  leaseMs: 135,', '  leaseMs: 2_000,'),
    tuning('tuning.leaseMs * 1.11 <= tuning.promiseMs', 'true'),
  ],
  [
    'lease-without-end',
    'an expired lease serves no reads',
    ['linearizability', 'scans', 'atomic reads'],
    { ...leased, thinkMs: 20, faults: ['leader-drop'] },
    reads('return stamp > barrier && now - stamp < this.#tuning.leaseMs;', 'return stamp > barrier;'),
  ],
  [
    'lease-kept-over-a-transfer',
    'TimeoutNow ends the lease for the rest of the term',
    ['leases'],
    { ...still, thinkMs: 200, faults: ['slow'] },
    outbound('        replica.lease.forfeit();\n', ''),
  ],
  [
    'lease-kept-over-a-pause',
    'a pause invalidates the lease, even if the clock was paused too',
    ['linearizability', 'scans', 'atomic reads'],
    { ...leased, thinkMs: 20, faults: ['leader-suspend'] },
    stalls('    if (stalled || stepped) this.barrier = now;\n', ''),
  ],
  [
    'lease-by-default',
    'by default, a read is current even if the leader was paused together with both its clocks',
    ['linearizability', 'scans', 'atomic reads'],
    { ...still, thinkMs: 20, faults: ['leader-standstill'] },
    tuning('  leaseEnabled: false,', '  leaseEnabled: true,'),
  ],
  [
    'promise-forgotten-at-a-restart',
    'a starting store withholds votes while an earlier promise may still hold',
    ['leases'],
    { ...still, faults: ['voter-restart'] },
    lifecycle("return tuning.promiseMs * (failpoints.take('hold-back-longer') ? 2 : 1);", 'return 0;'),
  ],
  [
    'read-without-a-round',
    'without a lease a read waits until leadership is confirmed',
    ['linearizability', 'scans', 'atomic reads'],
    { ...still, thinkMs: 20, faults: ['leader-drop'] },
    reads(
      'if (replica.isServing && this.#holds(replica, this.#now(), this.#observe())) {',
      'if (replica.isServing) {',
    ),
    reads(
      'if (replica.isServing && replica.raft.term === term && this.#holds(replica, now, barrier)) {',
      'if (replica.isServing && replica.raft.term === term) {',
    ),
  ],
  [
    'read-at-whatever-is-applied',
    'a follower read waits until its read index is applied',
    ['linearizability', 'scans', 'atomic reads'],
    still,
    queue('    round.index = index;', '    round.index = 0;'),
  ],
  [
    'stale-read-of-any-age',
    'a replica serves a stale read only within the requested maximum age',
    ['stale reads'],
    still,
    service('if (staleness <= maxAgeMs) {', 'if (true) {'),
  ],
  [
    'leader-as-fresh-as-its-quorum',
    'the staleness of a leader accounts for unapplied entries',
    ['leader staleness is the age of its first committed but unapplied entry'],
    { test: 'test/host/leases.integration.test.ts' },
    staleness('this.noteLeaderCommit(replica.raft.commitIndex, ', 'this.noteLeaderCommit(0, '),
  ],
  [
    'age-kept-over-a-suspension',
    'staleness is unknown after the clock may have been suspended',
    ['staleness is unbounded after a suspension'],
    { test: 'test/host/leases.integration.test.ts' },
    stalls('    if (stepped) this.steppedAt = now;\n', ''),
  ],
];

/** Reads and leader leases. */
export const leases = sabotagesOf(rows);
