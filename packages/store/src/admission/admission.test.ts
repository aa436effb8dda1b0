import { Prng, VirtualTime } from '@flotilla/base';
import { limits, type Urgency } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { openAccess } from '../auth/open-access.ts';
import { MemoryBound } from '../node/memory-bound.ts';
import type { Account } from './accounts.ts';
import { Admission } from './admission.ts';
import { RateLimiter } from './rate-limiter.ts';
import { PART_WEIGHT } from './write-window.ts';

const MIB = 1_048_576;

class AdmissionRig {
  readonly time = new VirtualTime();
  readonly group = { isLeader: true, commitMs: 100 };
  busyMs = 0;
  readonly admission: Admission;

  constructor(boundBytes?: number) {
    this.admission = new Admission({
      memory: new MemoryBound(boundBytes),
      storeId: 's1',
      now: () => this.time.monoMs(),
      timers: this.time,
      failpoints: undefined,
      isStopped: () => false,
      busyMs: () => this.busyMs,
      replicas: () => [this.group],
      afterSteps: () => {},
    });
  }

  connect(): Account {
    return this.admission.accounts.open({ access: openAccess(), remoteAddress: '' });
  }

  get window(): number {
    return this.admission.storeStats().writeWindow;
  }

  /** In each round, proposes as many parts as are admitted. They are applied after the times for their position. */
  fill(rounds: number, times: (position: number) => { idleMs: number; busyMs: number }): void {
    const { admission, group } = this;
    const account = this.connect();
    // It must not count as light.
    admission.accounts.charge(account, 100);
    for (let round = 0; round < rounds; round++) {
      const parts = [];
      while (parts.length < 1_000 && admission.mayPropose(group, account, PART_WEIGHT))
        parts.push(admission.beginProposal(group, account, PART_WEIGHT));
      for (const [position, part] of parts.entries()) {
        const { idleMs, busyMs } = times(position);
        this.busyMs += busyMs;
        this.time.advance(idleMs + busyMs);
        admission.endTurn();
        admission.endProposal(group, part, true);
      }
    }
  }

  /** Queues a write that fills the window of its group. */
  write(
    group: { commitMs: number },
    account: Account,
    { bytes = MIB, timeoutMs = 1e6, urgency = 'normal' as Urgency } = {},
  ): { state: string } {
    const { admission, time } = this;
    const request = {
      account,
      urgency,
      bytes,
      deadlineMs: time.monoMs() + timeoutMs,
      isDone: false,
      state: 'queued',
      reject: ({ reason }: { reason: string }) => Object.assign(request, { isDone: true, state: reason }),
      propose: (): number => {
        Object.assign(request, { isDone: true, state: 'proposed' });
        const part = admission.beginProposal(group, account, MIB);
        time.set(group.commitMs, () => admission.endProposal(group, part, false));
        return MIB;
      },
    };
    admission.queueWrites(group, request);
    time.advance(0);
    return request;
  }
}

test('a stalled group holds at most its share of the queue, blocks no other group, and its writes expire', () => {
  const rig = new AdmissionRig();
  const [greedy, other] = [rig.connect(), rig.connect()];
  const stalled = { commitMs: Number.POSITIVE_INFINITY };
  const writes = Array.from({ length: 130 }, () => rig.write(stalled, greedy));
  expect(writes.map(({ state }) => state)).toEqual([
    'proposed',
    ...new Array(128).fill('queued'),
    'queue-full',
  ]);
  expect(rig.write({ commitMs: 1 }, other).state).toBe('proposed');
  expect(rig.write({ commitMs: 1 }, greedy).state).toBe('proposed');
  expect(rig.admission.readTimeMs(greedy, false)).toBeGreaterThan(0);
  rig.time.advance(1e6);
  for (let tick = 0; tick < 5; tick++) rig.admission.tick();
  expect(writes[1]?.state).toBe('queue-delay');
  expect(rig.admission.budgetsTaken().queuedBytes).toBe(0);
});

test('the smallest queue admits a largest request from each of several connections, up to 32 MiB', () => {
  const rig = new AdmissionRig(256 * MIB);
  const stalled = { commitMs: Number.POSITIVE_INFINITY };
  const accounts = Array.from({ length: 8 }, () => rig.connect());
  const states = accounts.map(
    (account) => rig.write(stalled, account, { bytes: limits.clientFrameBytes }).state,
  );
  expect(states.slice(0, 4)).toEqual(['proposed', 'queued', 'queued', 'queued']);
  expect(states.at(-1)).toBe('queue-full');
  expect(rig.admission.budgetsTaken().queuedBytes).toBeLessThanOrEqual(32 * MIB);
});

test('a write that would wait too long is refused at once, unless it is urgent or from another connection', () => {
  const rig = new AdmissionRig();
  const [greedy, other] = [rig.connect(), rig.connect()];
  const group = { commitMs: 100 };
  for (let at = 0; at < 60; at++) rig.write(group, greedy);
  rig.time.advance(2_000);
  const timeoutMs = 1_000;
  expect(rig.write(group, greedy, { timeoutMs }).state).toBe('queue-delay');
  const admitted = [
    rig.write(group, greedy, { timeoutMs, urgency: 'urgent' }),
    rig.write(group, other, { timeoutMs }),
  ];
  rig.time.advance(200);
  expect(admitted.map(({ state }) => state)).toEqual(['proposed', 'proposed']);
});

test('a cleanup waits behind the earlier writes of its connection, even beyond its timeout', () => {
  const rig = new AdmissionRig();
  const account = rig.connect();
  const group = { commitMs: 100 };
  const writes = Array.from({ length: 30 }, () => rig.write(group, account));
  rig.time.advance(2_000);
  const cleanup = rig.write(group, account, { timeoutMs: 100, urgency: 'cleanup' });
  rig.time.advance(950);
  expect([writes.at(-1)?.state, cleanup.state]).toEqual(['proposed', 'queued']);
  rig.time.advance(100);
  expect(cleanup.state).toBe('proposed');
});

test('a cleanup passes a rate limit that is in debt, and is charged', () => {
  const limiter = new RateLimiter({ operationsPerSecond: 100, bytesPerSecond: 0 }, 0);
  expect([200, 100].map((operations) => limiter.admit(operations, 1, 'cleanup', 0))).toEqual([0, 0]);
  expect(limiter.debtMs(0)).toBe(2_000);
});

test('urgent requests pass a rate limit that is in debt, up to a quarter of it', () => {
  const limiter = new RateLimiter({ operationsPerSecond: 100, bytesPerSecond: 0 }, 0);
  expect(limiter.admit(1_100, MIB, 'normal', 0)).toBe(0);
  expect(limiter.admit(1, 1, 'normal', 0)).toBe(10_000);
  expect([25, 1, 1].map((operations) => limiter.admit(operations, 1, 'urgent', 0))).toEqual([0, 0, 40]);
});

/** All parts of a round are applied together, on a store without other work. */
function roundTrip(ms: () => number): Parameters<AdmissionRig['fill']>[1] {
  return (position) => ({ idleMs: position === 0 ? ms() : 0, busyMs: 0 });
}

test('jitter does not shrink the window of an idle store', () => {
  const rig = new AdmissionRig();
  const random = new Prng(1);
  rig.fill(
    100,
    roundTrip(() => 1 + random.below(50)),
  );
  expect(rig.window).toBe(32 * MIB);
  rig.group.isLeader = false;
  expect(rig.window).toBe(0);
});

test('the window recovers after the round trip has become longer', () => {
  const rig = new AdmissionRig();
  rig.fill(
    10,
    roundTrip(() => 1),
  );
  rig.fill(
    10,
    roundTrip(() => 300),
  );
  expect(rig.window).toBe(32 * MIB);
});

test('a saturated store shrinks the window, and still admits a put of 1 KB from each of 200 connections', () => {
  const rig = new AdmissionRig();
  rig.fill(10, () => ({ idleMs: 0, busyMs: 1 }));
  expect(rig.window).toBeLessThan(3 * PART_WEIGHT);
  const accounts = Array.from({ length: 200 }, () => rig.connect());
  // None of them is light.
  for (const account of accounts) rig.admission.accounts.charge(account, 100);
  rig.fill(1, () => ({ idleMs: 0, busyMs: 1 }));
  for (const account of accounts) {
    expect(rig.admission.mayPropose(rig.group, account, 2_200)).toBe(true);
    rig.admission.beginProposal(rig.group, account, 2_200);
  }
});

test('a queue at a disk or link limits the window', () => {
  const rig = new AdmissionRig();
  rig.fill(50, () => ({ idleMs: 10, busyMs: 0 }));
  expect(rig.window).toBeLessThan(4 * MIB);
});

test('a large batch is divided, even if the window has room', () => {
  const rig = new AdmissionRig();
  const account = rig.connect();
  expect(rig.admission.mayPropose(rig.group, account, PART_WEIGHT)).toBe(true);
  expect(rig.admission.mayPropose(rig.group, account, PART_WEIGHT + 1)).toBe(false);
});

test('a light connection bypasses the queue, but neither starves it nor overtakes its own writes', () => {
  const rig = new AdmissionRig();
  const { admission, group } = rig;
  const [greedy, light, waiting, other] = [rig.connect(), rig.connect(), rig.connect(), rig.connect()];
  for (const account of [greedy, greedy, waiting]) rig.write(group, account);
  const mayPropose = (account: Account): boolean => admission.mayPropose(group, account, 2_000);
  expect([greedy, light, waiting].map(mayPropose)).toEqual([false, true, false]);
  admission.beginProposal(group, other, MIB / 2 + 1);
  expect(mayPropose(light)).toBe(false);
});

test('a long round trip does not shrink the window of a store that is busy with reads, but not saturated', () => {
  const rig = new AdmissionRig();
  const reader = rig.connect();
  rig.fill(10, (position) => {
    if (position > 0) return { idleMs: 0, busyMs: 0 };
    rig.admission.chargeReads(reader, 80, 0);
    return { idleMs: 20, busyMs: 80 };
  });
  expect(rig.window).toBe(32 * MIB);
});
