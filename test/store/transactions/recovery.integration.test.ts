import { must, utf8Decode, utf8Encode } from '@flotilla/base';
import { Db } from '@flotilla/client';
import { exportRecords } from '@flotilla/store';
import {
  type Attempt,
  entryParts,
  Op,
  type Part,
  Status,
  type TransactionCommand,
  type TransactionWrite,
} from '@flotilla/wire';
import { type StandbyRole, StandbyStep, standbyRequest } from '@flotilla/wire/internal/standby';
import { expect, test, vi } from 'vitest';
import { RestoreSteps } from '../../../packages/client/src/admin/backup/restore-steps.ts';
import { Step } from '../../../packages/client/src/core/transactions/step.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { dump, offline, stopAll } from '../../support/store/recovery.ts';

// Stores finish the transactions of a client that stopped after a chosen step.

// These tests run whole clusters, which is slow on a busy machine.
vi.setConfig({ testTimeout: 60_000 });

/** A transaction that writes one key in its home, in group 2, and one in its participant, in group 1. */
class Transfer {
  readonly cluster = ClusterFixture.start({ count: 4, shardCount: 2 });
  readonly home: number;
  readonly participant: number;
  ttl: TransactionWrite['ttl'] = 0;
  readonly #attempt: Attempt;

  constructor() {
    const { cluster } = this;
    cluster.join([1, 's1', 's2', 's3'], [2, 's2', 's3', 's4']);
    cluster.settled();
    this.home = cluster.config.shards.findIndex(({ owner }) => owner === 2);
    this.participant = 1 - this.home;
    for (const shard of [0, 1]) cluster.put(this.#keyIn(shard), 'old');
    const session = must(cluster.core.openSession(), 'a session');
    this.#attempt = { session: session.id, floor: session.floor, seq: session.take() };
  }

  prepare(patienceMs = 1_000): void {
    const { home, participant } = this;
    const part = this.#part(participant);
    this.#send(participant, { op: Op.prepare, attempt: this.#attempt, priority: 1, home, patienceMs, part });
  }

  commit(): void {
    const [parts, participants] = [[this.#part(this.home)], [this.participant]];
    this.#send(this.home, { op: Op.commit, attempt: this.#attempt, priority: 1, participants, parts });
  }

  claimParticipant(role: StandbyRole, claim: number): void {
    const body = standbyRequest.encode({
      step: StandbyStep.claim,
      claim,
      ifClaim: claim - 1,
      role,
      sourceClusterId: '',
    });
    void new RestoreSteps(this.cluster.core, 'any', this.cluster.core.routes, undefined).submit(
      this.participant,
      body,
    );
    this.cluster.run(100);
  }

  /** Waits for the locks. */
  values(): (string | undefined)[] {
    return [0, 1].map((shard) => this.cluster.get(this.#keyIn(shard)));
  }

  /** The number of intents and decisions. */
  get openItems(): number {
    const stats = this.cluster.stores.map((store) => must(store.node.stats().transactions, 'statistics'));
    return stats.reduce((sum, { intents, decisions }) => sum + intents + decisions, 0);
  }

  #keyIn(shard: number): string {
    return must(this.cluster.keys(shard, 1)[0], 'a key');
  }

  #part(shard: number): Part {
    const write = { key: utf8Encode(this.#keyIn(shard)), value: utf8Encode('new'), ttl: this.ttl };
    return { shard, checks: [], writes: [write] };
  }

  #send(shard: number, command: TransactionCommand): void {
    const { cluster } = this;
    const step = new Step(shard, command, cluster.core.deadlineMs(), () => {});
    cluster.core.submit(step);
    cluster.until(() => step.result !== undefined);
    expect(step.result?.status).toBe(Status.ok);
  }
}

test.each([
  [1_000, 1_000],
  [4_000, 4_000],
  [65_535, 10_000],
])('a dead client that asked for %i ms keeps its locks for %i ms', (patienceMs, blockedMs) => {
  const transfer = new Transfer();
  const { cluster } = transfer;
  transfer.prepare(patienceMs);
  cluster.dismissClient();
  cluster.run(blockedMs - 100);
  expect(transfer.openItems).toBe(1);
  cluster.run(300);
  expect(transfer.openItems).toBe(0);
  expect(transfer.values()).toEqual(['old', 'old']);
});

function fillDisks(cluster: ClusterFixture): void {
  for (const store of cluster.stores) store.freeBytes = 1_000_000;
}

test('an abandoned transaction is aborted while all disks are full', () => {
  const transfer = new Transfer();
  transfer.prepare();
  fillDisks(transfer.cluster);
  transfer.cluster.run(500);
  expect(transfer.openItems).toBe(1);
  transfer.cluster.run(4_500);
  expect(transfer.openItems).toBe(0);
  expect(transfer.values()).toEqual(['old', 'old']);
});

test('a committed transaction is completed while all disks are full', () => {
  const transfer = new Transfer();
  const { cluster } = transfer;
  transfer.prepare();
  cluster.onApplied = (_store, { group }, { data }) => {
    if (group.gid === 2 && entryParts(data).some(({ name }) => name === 'commit')) fillDisks(cluster);
  };
  transfer.commit();
  cluster.run(5_000);
  expect(transfer.openItems).toBe(0);
  expect(transfer.values()).toEqual(['new', 'new']);
});

test('an offline export installs a committed intent that keeps an expiry', () => {
  const transfer = new Transfer();
  const { cluster, participant } = transfer;
  const key = must(cluster.keys(participant, 1)[0], 'a key');
  cluster.lead(1, 's1');
  cluster.lead(2, 's2');
  const earliest = Math.floor(cluster.time.wallMs()) + 60_000;
  void new Db(cluster.core).put(key, 'old', { ttl: 60_000 });
  cluster.run(500);
  transfer.ttl = 'keep';
  transfer.prepare();
  cluster.run(100);
  // Without a quorum in group 1, s2 keeps both the intent and the decision.
  for (const id of ['s1', 's3']) cluster.store(id).crash();
  transfer.commit();
  stopAll(cluster);
  const observer = { note: () => {}, damage: expect.unreachable };
  const found = [...exportRecords(offline(cluster.store('s2')), observer)];
  const record = must(
    found.find((each) => utf8Decode(each.key) === key),
    'the record',
  );
  expect(utf8Decode(record.value)).toBe('new');
  expect(record.expiresAt).toSatisfy((time) => time >= earliest && time < earliest + 500);
});

test('doctor reports an intent older than 15 s, names the deciding group, and stops once it is resolved', () => {
  const transfer = new Transfer();
  const { cluster, home, participant } = transfer;
  const findings = () =>
    cluster.admin('status', { after: '' }).problems.filter(({ what }) => what.includes('transaction'));
  transfer.prepare();
  const stopped = [cluster.store('s3'), cluster.store('s4')];
  for (const store of stopped) store.crash();
  cluster.run(12_000);
  expect(findings()).toEqual([]);
  cluster.run(4_000);
  const { id } = cluster.leader(1);
  expect(findings()).toMatchObject([
    {
      severity: 'warning',
      what: `store ${id} holds the locks of 1 unfinished transaction`,
      evidence: expect.stringMatching(
        `^the oldest has locked keys in shard ${participant} for 1[5-9].*s; shard ${home} in group 2 decides`,
      ),
      next: `restore the quorum of group 2 and its links to store ${id}; the locks are then released`,
    },
  ]);
  for (const store of stopped) store.start();
  expect(transfer.values()).toEqual(['old', 'old']);
  expect(findings()).toEqual([]);
});

/** Returns a transfer that has committed after its participant was demoted. */
function demotedTransfer(): Transfer {
  const transfer = new Transfer();
  transfer.prepare(4_000);
  transfer.claimParticipant('demoted', 1);
  transfer.commit();
  transfer.cluster.run(5_000);
  return transfer;
}

test('a committed intent of a demoted shard is installed when the shard reopens', () => {
  const transfer = demotedTransfer();
  expect(transfer.openItems).toBe(1);
  transfer.claimParticipant('primary', 2);
  expect(transfer.values()).toEqual(['new', 'new']);
});

test('an offline export installs a committed intent of a demoted shard', () => {
  const { cluster } = demotedTransfer();
  stopAll(cluster);
  expect(Object.values(dump(cluster.store('s2')).records)).toEqual(['new', 'new']);
});
