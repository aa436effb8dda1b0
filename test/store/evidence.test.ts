import {
  EMPTY_BYTES,
  hexEncode,
  type Message,
  MessageKind,
  must,
  Prng,
  utf8Encode,
  Writer,
} from '@flotilla/base';
import { verifyProof } from '@flotilla/client';
import { Lane } from '@flotilla/ports';
import { nodeSigning } from '@flotilla/transport';
import {
  type ChainStatement,
  type ClusterPolicy,
  encodeProof,
  encodeStatementRequests,
  FrameKind,
  openBatch,
  provenFaulty,
  type Statement,
  signBatch,
  writeConfig,
  writeRaftMessage,
} from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { encodeChangeNote } from '../../packages/host/src/replica/membership.ts';
import { plainMessage } from '../../packages/host/src/replication/heartbeats.ts';
import { AdminRouter } from '../../packages/store/src/admin/router.ts';
import { propose } from '../../packages/store/src/calls/propose.ts';
import { FIXED_INTERVAL } from '../../packages/store/src/evidence/chain-history.ts';
import { chainOf, startChainEntry } from '../../packages/store/src/evidence/chains.ts';
import { ClusterFixture } from './fixture/cluster.ts';
import { recover } from './fixture/recovery.ts';
import type { StoreFixture } from './fixture/store.ts';
import { rewriteBatches, rewriteFrames, rewriteMessages, signAs } from './fixture/tampering.ts';

const NAMED_WITHIN_MS = 10_000;

/** Group 1 is on s1 to s3 and led by s1; s2 leads the controller. */
function start(
  options: Parameters<typeof ClusterFixture.start>[0] = {},
  policy: Partial<ClusterPolicy> = {},
): ClusterFixture {
  const cluster = ClusterFixture.start({ shardCount: 4, groups: [['s1', 's2', 's3']], ...options });
  cluster.lead(1, 's1');
  cluster.lead(0, 's2');
  cluster.policy({ evidence: true, ...policy });
  cluster.until(() => cluster.config.stores.every(({ publicKey }) => publicKey !== undefined));
  cluster.run(3_500);
  return cluster;
}

function replicaOf(store: StoreFixture) {
  return must(store.node.host.replica(1), 'the store has a replica');
}

function suspicions(cluster: ClusterFixture): string[] {
  const found = cluster.admin('evidence', {}).suspicions;
  return found.map(({ reporter, storeId, kind }) => `${reporter}: ${storeId} ${kind}`).sort();
}

function proven(cluster: ClusterFixture): string[] {
  return provenFaulty(cluster.config).map(({ storeId }) => storeId);
}

function storesOf(cluster: ClusterFixture): string[] {
  const { controller, groups } = cluster.config;
  return [controller, ...groups].map(({ replicas }) => replicas.map(({ storeId }) => storeId).join(' '));
}

function problems(cluster: ClusterFixture): string[] {
  return cluster.admin('status', { after: '' }).problems.map(({ severity, what }) => `${severity}: ${what}`);
}

function findingsLogged(cluster: ClusterFixture): unknown[] {
  return cluster.lines('audit').filter(({ action }) => action === 'evidence');
}

function writeFor(cluster: ClusterFixture, ms: number): void {
  for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 500) {
    cluster.put('steady', `${elapsedMs}`);
    cluster.run(500);
  }
}

/** Replaces the value `true` by `fake`. */
function altered(data: Uint8Array): Uint8Array {
  const copy = Buffer.from(data);
  const at = copy.indexOf('true');
  if (at >= 0) copy.write('fake', at);
  return new Uint8Array(copy);
}

function sendConflictingEntries(cluster: ClusterFixture): void {
  rewriteMessages(cluster.store('s1').links, 1, (message, to) => {
    const entries = message.entries.map((entry) => ({ ...entry, data: altered(entry.data) }));
    return to === 's3' ? { ...message, entries } : message;
  });
  cluster.put('key', 'true');
}

function applyAlteredEntry(cluster: ClusterFixture, store: StoreFixture): void {
  const replica = replicaOf(store);
  const apply = replica.applyEntry.bind(replica);
  replica.applyEntry = (entry) => apply({ ...entry, data: altered(entry.data) });
  cluster.put('key', 'true');
}

function replayStatements(_: ClusterFixture, { links }: StoreFixture): void {
  let first: Uint8Array | undefined;
  rewriteBatches(links, ({ bytes }) => {
    first ??= bytes;
    return [first];
  });
}

function chainHex(cluster: ClusterFixture, store: StoreFixture): string | undefined {
  const chain = chainOf(replicaOf(store).annotation, cluster.config.extensions?.evidenceEpoch ?? 0);
  return chain && hexEncode(chain);
}

/** Records a store's chain of group 1 at each index that it applies from now on. */
function recordChains(cluster: ClusterFixture, id: string): Map<number, Uint8Array> {
  const chains = new Map<number, Uint8Array>();
  cluster.onApplied = (store, { group, annotation }, { index }) => {
    const chain = chainOf(annotation, cluster.config.extensions?.evidenceEpoch ?? 0);
    if (store.id === id && group.gid === 1 && chain !== undefined) chains.set(index, chain);
  };
  return chains;
}

function isChainOfGroup(statement: Statement): statement is ChainStatement {
  return statement.kind !== 'vote' && statement.group.gid === 1;
}

/** The leader s1 sends s3 another entry than s2, and signs for each the chain that it expects. */
function equivocate(cluster: ClusterFixture, { feignsRestart = false } = {}): void {
  const leader = cluster.store('s1');
  const chains = recordChains(cluster, 's3');
  const forVictim = (each: Statement): Statement =>
    isChainOfGroup(each) ? { ...each, chain: chains.get(each.index) ?? each.chain } : each;
  rewriteBatches(leader.links, (batch, to) => {
    const author = feignsRestart ? { ...batch, run: new Uint8Array(16) } : batch;
    const isForVictim = to === 's3' && batch.storeId === 's1';
    return [isForVictim ? signAs(leader.state, author, batch.statements.map(forVictim)) : batch.bytes];
  });
  sendConflictingEntries(cluster);
}

/** Proposes a command as a tampered leader of the controller could. */
function decide(leader: StoreFixture, command: Parameters<AdminRouter['decided']>[0]): void {
  const overview = vi.spyOn(AdminRouter.prototype, 'overview');
  leader.node.overview(() => {});
  const router = overview.mock.contexts[0] as AdminRouter;
  overview.mockRestore();
  router.decided(command);
}

function sendMessage(store: StoreFixture, message: Message): void {
  const out = new Writer();
  writeRaftMessage(out, replicaOf(store).group, message);
  store.links.send(`s${message.to}`, Lane.consensus, FrameKind.raft, out.take(), 'urgent');
}

/** Proposes 400 entries per second in group 1. */
function writeBusily(cluster: ClusterFixture, ms: number, isDone = () => false): void {
  const leader = cluster.store('s1');
  for (let elapsedMs = 0; elapsedMs < ms && !isDone(); elapsedMs += 100) {
    for (let at = 0; at < 40; at++)
      propose({ host: leader.node.host, stampFor: () => 0 }, replicaOf(leader), startChainEntry(1), () => {});
    cluster.run(100);
  }
}

/** Group 1 has five replicas, and each frame takes up to 20 ms. */
function startWide(seed: number): ClusterFixture {
  const cluster = start({ count: 5, groups: [['s1', 's2', 's3', 's4', 's5']] });
  const random = new Prng(seed);
  cluster.delayMs = () => 1 + random.below(20);
  return cluster;
}

/** Counts the frames of evidence and the heartbeats in three seconds. */
function framesWhileIdle(cluster: ClusterFixture): number {
  const kinds = [FrameKind.statementRequests, FrameKind.statements, FrameKind.publicKey, FrameKind.beat];
  let frames = 0;
  for (const { links } of cluster.stores) {
    for (const kind of kinds) {
      rewriteFrames(links, kind, (body) => {
        frames++;
        return [body];
      });
    }
  }
  cluster.run(3_000);
  return frames;
}

/** The leader s1 makes both followers campaign in one term, and grants both requests. Returns the term. */
function voteTwice(cluster: ClusterFixture): number {
  const { links } = cluster.store('s1');
  const { term } = replicaOf(cluster.store('s1')).raft;
  rewriteMessages(links, 1, (message) =>
    message.kind === MessageKind.voteResp ? { ...message, reject: false, context: EMPTY_BYTES } : message,
  );
  for (const to of [2, 3]) {
    sendMessage(cluster.store('s1'), plainMessage(MessageKind.timeoutNow, 1, to, term));
  }
  cluster.until(
    () =>
      cluster
        .lines('leader-elected')
        .filter((line) => line.term === term + 1 && line.group === replicaOf(cluster.store('s1')).name)
        .length === 2,
    40,
  );
  return term + 1;
}

test('a store that votes twice and signs one vote is suspected by the other candidate', () => {
  const cluster = start();
  voteTwice(cluster);
  cluster.run(NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual([expect.stringMatching(/^s[23]: s1 withheld$/)]);
});

test('a voter cannot excuse its silence by sending its vote again, or an older one', () => {
  const cluster = start();
  rewriteBatches(cluster.store('s3').links, (batch) => {
    const statements = batch.statements.filter(({ kind }) => kind !== 'vote');
    return [batch.storeId === 's3' ? signAs(cluster.store('s3').state, batch, statements) : batch.bytes];
  });
  cluster.lead(1, 's2');
  const { term } = replicaOf(cluster.store('s2')).raft;
  for (let at = 0; at < 8; at++) {
    sendMessage(cluster.store('s3'), plainMessage(MessageKind.voteResp, 3, 2, term - (at % 2)));
    cluster.run(1_000);
  }
  expect(suspicions(cluster)).toEqual(['s2: s3 withheld']);
});

test('a leader that does not sign its vote for itself is suspected, because it may have voted for another', () => {
  const cluster = start();
  const { links, state } = cluster.store('s2');
  rewriteBatches(links, (batch) => {
    const statements = batch.statements.filter((each) => each.kind !== 'vote' || each.candidate !== 2);
    return [batch.storeId === 's2' ? signAs(state, batch, statements) : batch.bytes];
  });
  cluster.lead(1, 's2');
  cluster.run(NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(['s1: s2 withheld', 's3: s2 withheld']);
});

test('a leader cannot make a follower sign a second vote by posing as that follower', () => {
  const cluster = start();
  cluster.lead(1, 's2');
  const leader = cluster.store('s2');
  const replica = replicaOf(leader);
  const places = [{ raftId: 3, storeId: 's2', storeIncarnation: leader.metadata.incarnation }];
  const context = encodeChangeNote({ places, settles: 0 });
  leader.node.host.changeMembers(replica, {
    transition: 'auto',
    changes: [{ kind: 'update', id: 0 }],
    context,
  });
  // Only the followers take the false location.
  replica.membership.apply = () => {};
  cluster.until(() => replicaOf(cluster.store('s3')).storeOf(3) === 's2');
  sendMessage(leader, plainMessage(MessageKind.voteResp, 3, 3, replica.raft.term));
  cluster.run(3_000);
  expect(proven(cluster)).toEqual([]);
});

test('false configs cannot make a leader restart its chain and sign its log twice', () => {
  const cluster = start();
  const [leader, tampered] = [cluster.store('s1'), cluster.store('s2')];
  const { config } = cluster;
  const epoch = must(config.extensions?.evidenceEpoch, 'an epoch');
  const { group, applied } = replicaOf(leader);
  const last = applied.index + 2;
  let acknowledged = applied.index;
  for (const id of ['s2', 's3'])
    rewriteMessages(cluster.store(id).links, 1, (message) =>
      message.kind === MessageKind.appResp ? { ...message, index: acknowledged } : message,
    );
  const signed = new Set<string>();
  rewriteBatches(leader.links, ({ statements, bytes }) => {
    for (const { kind, index, chain } of statements.filter(isChainOfGroup))
      if (kind === 'log' && index === last) signed.add(hexEncode(chain));
    return [bytes];
  });
  for (let at = 0; at < 2; at++)
    propose(
      { host: leader.node.host, stampFor: () => 0 },
      replicaOf(leader),
      startChainEntry(epoch),
      () => {},
    );
  cluster.until(() => signed.size > 0);
  for (const evidenceEpoch of [epoch - 1, epoch]) {
    const out = new Writer();
    writeConfig(out, { ...config, number: leader.node.config.number + 1, extensions: { evidenceEpoch } });
    tampered.links.send('s1', Lane.consensus, FrameKind.config, out.take(), 'normal');
    cluster.until(() => leader.node.config.extensions?.evidenceEpoch === evidenceEpoch);
    acknowledged++;
    cluster.until(() => replicaOf(leader).applied.index === acknowledged);
  }
  const request = encodeStatementRequests([{ kind: 'log', group, first: last, last }]);
  tampered.links.send('s1', Lane.consensus, FrameKind.statementRequests, request, 'normal');
  cluster.run(200);
  expect(signed.size).toBe(1);
});

test('a store that signs two votes is proven faulty', () => {
  const cluster = start();
  const { links, state } = cluster.store('s1');
  rewriteBatches(links, (batch, to) => {
    const candidate = Number(to.slice(1));
    const statements = batch.statements.map((each) => (each.kind === 'vote' ? { ...each, candidate } : each));
    return [batch.storeId === 's1' ? signAs(state, batch, statements) : batch.bytes];
  });
  const term = voteTwice(cluster);
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  expect(proven(cluster)).toEqual(['s1']);
  expect(verifyProof(`flotilla-proof-1 ${cluster.config.extensions?.proofs?.[0]?.proof}`)).toMatchObject({
    proof: { storeId: 's1', what: `replica 1 of group 1 signed votes for two candidates in term ${term}` },
  });
});

test('a leader that signs conflicting entries is proven faulty, stops leading and is replaced', () => {
  const cluster = start({ count: 4 });
  equivocate(cluster);
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  expect(proven(cluster)).toEqual(['s1']);
  expect(problems(cluster)).toContain('critical: store s1 has misbehaved');
  expect(findingsLogged(cluster)).toContainEqual(
    expect.objectContaining({ result: 'proof', details: expect.objectContaining({ store: 's1' }) }),
  );
  cluster.until(() => cluster.leader(1).id !== 's1', 1_000);
  cluster.until(() => storesOf(cluster).every((stores) => stores === 's2 s3 s4'));
  cluster.run(5_000);
  // The false entry remains in s3, and the new replica notices it.
  expect(suspicions(cluster).filter((each) => !/s3.* disagreement/.test(each))).toEqual([]);
  expect(cluster.store('s4').node.stats().evidence).toMatchObject({ proofs: 1 });

  // The proof outlasts the incarnation and the policy, but the new incarnation is not blamed.
  cluster.store('s1').wipe();
  cluster.store('s1').start();
  cluster.policy({ evidence: false });
  cluster.until(() => proven(cluster).length === 0);
  expect(cluster.store('s4').node.config.extensions?.proofs).toHaveLength(1);
});

test('a faulty leader that ignores the config is deposed, but only if the others are a quorum', () => {
  const cluster = start();
  cluster.store('s1').node.host.placement.reconcile = () => {};
  equivocate(cluster);
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  cluster.store('s3').crash();
  const { term } = replicaOf(cluster.store('s1')).raft;
  writeFor(cluster, 9_000);
  expect(replicaOf(cluster.store('s1')).raft).toMatchObject({ role: 'leader', term });
  cluster.store('s3').start();
  cluster.until(() => cluster.leader(1).id !== 's1', 12_000);
  // No other store could take its replicas.
  expect(storesOf(cluster)).toEqual(['s1 s2 s3', 's1 s2 s3']);
  expect(problems(cluster).join()).toContain('self-repair cannot rebuild');
});

test.each(['no signatures', 'another key', 'another store'])(
  'a recorded proof with %s has no effect on the store that it names',
  (flaw) => {
    const cluster = start({ count: 4 });
    const [victim, tampered] = [cluster.store('s1'), cluster.store('s2')];
    const { group, raft } = replicaOf(victim);
    const { term } = raft;
    const { storeId, incarnation } = must(cluster.config.stores[flaw === 'another store' ? 1 : 0], 'a store');
    const author = { clusterId: victim.node.clusterId, storeId, incarnation, run: new Uint8Array(16) };
    const vote = (candidate: number): Uint8Array =>
      signAs(tampered.state, author, [{ kind: 'vote', group, raftId: 1, term, candidate }]);
    const proof = flaw === 'no signatures' ? Uint8Array.of(1) : encodeProof(vote(2), vote(3));
    const named = must(cluster.config.stores[0], 'a store');
    decide(tampered, {
      kind: 'recordProof',
      storeId: 's1',
      incarnation: named.incarnation,
      proof,
      isReplacement: false,
    });
    cluster.until(() => proven(cluster).length > 0);
    cluster.run(7_000);
    expect(replicaOf(victim).raft).toMatchObject({ role: 'leader', term });
    expect(storesOf(cluster)).toEqual(['s1 s2 s3', 's1 s2 s3']);
    expect(problems(cluster).filter((each) => /proof|misbehaved/.test(each))).toEqual([
      'critical: the config holds a proof against store s1 that may be false',
    ]);
    expect(cluster.store('s3').node.stats().evidence?.proofs).toBe(0);

    // It does not keep a true proof out of the config.
    equivocate(cluster);
    cluster.until(() => cluster.store('s3').node.stats().evidence?.proofs === 1, NAMED_WITHIN_MS);
    cluster.until(() => storesOf(cluster).every((stores) => stores === 's2 s3 s4'));
    expect(cluster.config.extensions?.proofs).toHaveLength(1);
  },
);

test('a controller leader cannot incriminate a store by registering its own key for it', () => {
  const cluster = start({ count: 4 });
  const [victim, tampered] = [cluster.store('s1'), cluster.store('s2')];
  const { group, raft } = replicaOf(victim);
  const { term } = raft;
  const { incarnation } = victim.metadata;
  const author = { clusterId: victim.node.clusterId, storeId: 's1', incarnation, run: new Uint8Array(16) };
  const votes = [2, 3].map((candidate) =>
    signAs(tampered.state, author, [{ kind: 'vote', group, raftId: 1, term, candidate }]),
  ) as [Uint8Array, Uint8Array];
  const publicKey = Buffer.from(must(cluster.config.stores[1]?.publicKey, 'a key'), 'hex');
  cluster.policy({ evidence: false });
  decide(tampered, { kind: 'policy', extensions: { evidence: true } } as never);
  decide(tampered, { kind: 'registerKey', storeId: 's1', incarnation, publicKey });
  decide(tampered, {
    kind: 'recordProof',
    storeId: 's1',
    incarnation,
    proof: encodeProof(...votes),
    isReplacement: false,
  });
  cluster.run(2_000);
  for (const body of votes) tampered.links.send('s3', Lane.consensus, FrameKind.statements, body, 'normal');
  cluster.lead(0, 's3');
  writeFor(cluster, NAMED_WITHIN_MS);

  expect([proven(cluster), cluster.config.stores[0]?.publicKey]).toEqual([['s1'], hexEncode(publicKey)]);
  expect(replicaOf(victim).raft).toMatchObject({ role: 'leader', term });
  expect(storesOf(cluster)).toEqual(['s1 s2 s3', 's1 s2 s3']);
  expect(cluster.admin('evidence', {})).toMatchObject({ proofs: [], unconfirmed: ['s1'] });
  expect(problems(cluster).filter((each) => /proof|misbehaved|another key/.test(each))).toEqual([
    'critical: the config holds a proof against store s1 that may be false',
    'warning: store s1 signs nothing, because the config holds another key for it',
  ]);
});

test('a store cannot disown its key by falling silent, even if the others restart', () => {
  const cluster = start({ count: 4 }, { maintenance: true });
  equivocate(cluster);
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  rewriteFrames(cluster.store('s1').links, FrameKind.publicKey, () => []);
  for (const store of cluster.stores.slice(1)) {
    store.crash();
    store.start();
  }
  cluster.policy({ maintenance: false });
  cluster.until(() => storesOf(cluster).every((stores) => stores === 's2 s3 s4'));
  expect(problems(cluster)).toContain('critical: store s1 has misbehaved');
});

test('a leader cannot avoid a proof by feigning a restart', () => {
  const cluster = start();
  equivocate(cluster, { feignsRestart: true });
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  expect(verifyProof(`flotilla-proof-1 ${cluster.config.extensions?.proofs?.[0]?.proof}`)).toMatchObject({
    proof: { storeId: 's1', what: expect.stringContaining('two versions of its log as the leader') },
  });
});

test('a leader is suspected of a conflicting entry that is never committed', () => {
  const cluster = start();
  for (const id of ['s2', 's3'])
    rewriteMessages(cluster.store(id).links, 1, (message) =>
      message.kind === MessageKind.appResp ? { ...message, index: 1 } : message,
    );
  const leader = cluster.store('s1');
  const { index } = replicaOf(leader).applied;
  rewriteMessages(leader.links, 1, (message, to) =>
    to === 's3'
      ? { ...message, entries: message.entries.map((entry) => ({ ...entry, data: startChainEntry(1) })) }
      : message,
  );
  propose({ host: leader.node.host, stampFor: () => 0 }, replicaOf(leader), startChainEntry(2), () => {});
  cluster.run(NAMED_WITHIN_MS - 1_000);
  expect(replicaOf(leader).applied.index).toBe(index);
  expect(suspicions(cluster)).toEqual(['s3: s1 disagreement']);
});

test('a leader is suspected if it alters an entry of an earlier term for a follower that is far behind', () => {
  const cluster = start();
  const s3 = cluster.store('s3');
  s3.crash();
  cluster.put('key', 'true');
  cluster.lead(1, 's2');
  for (let at = 0; at < FIXED_INTERVAL + 10; at++) cluster.put('other', `${at}`);
  rewriteMessages(cluster.store('s2').links, 1, (message) => ({
    ...message,
    entries: message.entries.map((entry) => ({ ...entry, data: altered(entry.data) })),
  }));
  s3.start();
  cluster.run(NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(['s1: s3 disagreement', 's2: s3 disagreement', 's3: s2 disagreement']);
});

test('a false entry shows in every later chain, whatever happened since', () => {
  const cluster = start({ tuning: { logKeepBytes: 4_096 } });
  const [s1, s3] = [cluster.store('s1'), cluster.store('s3')];
  for (const { links } of cluster.stores) rewriteBatches(links, () => []);
  sendConflictingEntries(cluster);
  const { index } = replicaOf(s1).applied;
  // The leader tries to end the chain by starting another, and then the first one again.
  for (const epoch of [1e9, 2e9, cluster.config.extensions?.evidenceEpoch ?? 0])
    propose({ host: s1.node.host, stampFor: () => 0 }, replicaOf(s1), startChainEntry(epoch), () => {});
  for (let at = 0; at < 20; at++) cluster.put(`key ${at}`, 'x'.repeat(500));
  cluster.until(() => cluster.stores.every((store) => replicaOf(store).raft.firstIndex > index));
  for (const store of cluster.stores) store.crash();
  for (const store of cluster.stores) store.start();
  cluster.run(NAMED_WITHIN_MS);
  expect(suspicions(cluster)).toEqual(expect.arrayContaining(['s1: s3 disagreement', 's2: s3 disagreement']));
  expect(chainHex(cluster, s3)).not.toBe(chainHex(cluster, s1));
});

test('a busy group signs at fixed indexes', () => {
  const cluster = start();
  const signed = new Set<number>();
  rewriteBatches(cluster.store('s3').links, ({ statements, bytes }) => {
    for (const { index } of statements.filter(isChainOfGroup)) signed.add(index);
    return [bytes];
  });
  for (let at = 0; at < FIXED_INTERVAL; at++) cluster.put('key', `${at}`);
  cluster.run(3_000);
  expect([...signed]).toEqual(
    expect.arrayContaining([FIXED_INTERVAL, replicaOf(cluster.store('s3')).applied.index]),
  );
});

test('a replica whose chain starts after the last fixed index does not suspect its idle leader', () => {
  const cluster = start({ tuning: { logKeepBytes: 4_096 } });
  const s3 = cluster.store('s3');
  s3.crash();
  for (let at = 0; at < FIXED_INTERVAL; at++) cluster.put('key', 'x'.repeat(100));
  cluster.run(5_000);
  s3.start();
  cluster.run(NAMED_WITHIN_MS);
  expect(cluster.lines('snapshot-installed', [s3])).not.toEqual([]);
  expect(findingsLogged(cluster)).toEqual([]);
});

test.each(['s1', 's3'])('%s restarts after a fixed index, suspects no store and falls quiet', (id) => {
  const cluster = start();
  writeBusily(cluster, 700);
  cluster.run(60_000);
  cluster.store(id).crash();
  cluster.store(id).start();
  cluster.run(8_000);
  expect(findingsLogged(cluster)).toEqual([]);
  expect(framesWhileIdle(cluster)).toBe(0);
});

test('a leader that signs conflicting entries is proven faulty in a busy group of five', () => {
  const cluster = startWide(1);
  writeBusily(cluster, 1_000);
  equivocate(cluster);
  writeBusily(cluster, NAMED_WITHIN_MS, () => proven(cluster).length > 0);
  expect(proven(cluster)).toEqual(['s1']);
});

test('stores that alter an entry, replay statements and stay silent are suspected in a busy group of five', () => {
  const cluster = startWide(2);
  applyAlteredEntry(cluster, cluster.store('s3'));
  replayStatements(cluster, cluster.store('s4'));
  rewriteBatches(cluster.store('s5').links, () => []);
  writeBusily(cluster, NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster).filter((each) => /^s[12]/.test(each))).toEqual([
    's1: s3 disagreement',
    's1: s4 withheld',
    's1: s5 withheld',
    's2: s3 disagreement',
  ]);
});

test('a faulty leader is deposed although its followers began to count apart, and again if it returns', () => {
  const cluster = start();
  cluster.store('s1').node.host.placement.reconcile = () => {};
  const { host } = cluster.store('s2').node;
  const ignoring = vi.spyOn(host, 'ignoreLeader').mockImplementation(() => {});
  const other = vi.spyOn(cluster.store('s3').node.host, 'ignoreLeader').mockImplementation(() => {});
  equivocate(cluster);
  cluster.until(() => other.mock.calls.length > 0, 20_000);
  cluster.run(4_000);
  ignoring.mockRestore();
  cluster.store('s3').crash();
  cluster.store('s3').start();
  cluster.until(() => replicaOf(cluster.store('s1')).raft.role !== 'leader', 75_000);
  cluster.run(5_000);
  cluster.lead(1, 's1');
  cluster.until(() => replicaOf(cluster.store('s1')).raft.role !== 'leader', NAMED_WITHIN_MS);
  expect(cluster.leader(1).id).not.toBe('s1');
});

test('a leader that does not sign its log is suspected', () => {
  const cluster = start();
  const { links, state } = cluster.store('s1');
  rewriteBatches(links, (batch) => {
    const statements = batch.statements.filter(({ kind }) => kind !== 'log');
    return [batch.storeId === 's1' ? signAs(state, batch, statements) : batch.bytes];
  });
  sendConflictingEntries(cluster);
  writeFor(cluster, NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(
    expect.arrayContaining([
      's2: s1 disagreement',
      's2: s1 withheld',
      's3: s1 disagreement',
      's3: s1 withheld',
    ]),
  );
});

test.each([
  ['s3', 's1: s3 withheld'],
  ['s1', 's2: s1 withheld', 's3: s1 withheld'],
])('%s is suspected if it signs only indexes that the others do not have', (id, ...expected) => {
  const cluster = start();
  const { links, state } = cluster.store(id);
  rewriteBatches(links, (batch) => {
    const later = batch.statements.map((each) =>
      isChainOfGroup(each) ? { ...each, index: each.index + 1e9 } : each,
    );
    return [signAs(state, batch, later)];
  });
  writeFor(cluster, NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(expected);
});

test('a follower that catches up slowly and its restarted leader do not suspect each other', () => {
  const cluster = start();
  cluster.store('s3').crash();
  for (let at = 0; at < 40; at++) cluster.put('key', `${at}`);
  cluster.run(60_000);
  for (const id of ['s1', 's2']) {
    cluster.store(id).crash();
    cluster.store(id).start();
    rewriteMessages(cluster.store(id).links, 1, (message, to) =>
      to === 's3'
        ? {
            ...message,
            entries: message.entries.slice(0, 1),
            commit: Math.min(message.commit, message.index + 1),
          }
        : message,
    );
  }
  cluster.delayMs = (from, to) => ([from, to].includes('s3') ? 150 : 0.3);
  cluster.store('s3').start();
  writeFor(cluster, NAMED_WITHIN_MS);
  expect(replicaOf(cluster.store('s3')).applied.index).toBeLessThan(
    replicaOf(cluster.store('s1')).applied.index - 5,
  );
  expect(findingsLogged(cluster)).toEqual([]);
});

test('a store that signs one entry per request is suspected', () => {
  const cluster = start();
  const s3 = cluster.store('s3');
  const chains = recordChains(cluster, 's3');
  let { index } = replicaOf(s3).applied;
  for (let at = 0; at < 40; at++) cluster.put('key', `${at}`);
  rewriteBatches(s3.links, (batch) => {
    const statements = batch.statements.map((each) =>
      isChainOfGroup(each) ? { ...each, index: ++index, chain: must(chains.get(index), 'a chain') } : each,
    );
    return [signAs(s3.state, batch, statements)];
  });
  cluster.run(NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(['s1: s3 withheld']);
});

test('a proof that the controller does not record is still reported, also after a restart', () => {
  const cluster = start();
  const dropProofs = (): void => {
    for (const { links } of cluster.stores) rewriteFrames(links, FrameKind.proof, () => []);
  };
  const [leader, finder] = [cluster.store('s1'), cluster.store('s3')];
  dropProofs();
  rewriteBatches(leader.links, (batch, to) => {
    const others = batch.statements.map((each) =>
      isChainOfGroup(each) ? { ...each, chain: new Uint8Array(32) } : each,
    );
    return to === 's3' ? [batch.bytes, signAs(leader.state, batch, others)] : [batch.bytes];
  });
  rewriteBatches(finder.links, (batch) => (batch.storeId === 's3' ? [batch.bytes] : []));
  cluster.put('key', 'value');
  cluster.run(7_000);
  finder.crash();
  finder.start();
  dropProofs();
  cluster.run(2_000);
  expect(proven(cluster)).toEqual([]);
  expect(cluster.admin('evidence', {}).proofs).toHaveLength(1);
  expect(problems(cluster)).toContain('critical: store s3 has a proof that store s1 misbehaved');
});

const misbehaviours: readonly [
  string,
  (cluster: ClusterFixture, store: StoreFixture) => void,
  ...string[],
][] = [
  [
    'sends conflicting entries and signs one version',
    sendConflictingEntries,
    's1: s3 disagreement',
    's2: s3 disagreement',
    's3: s1 disagreement',
  ],
  [
    'applies an altered entry',
    applyAlteredEntry,
    's1: s3 disagreement',
    's2: s3 disagreement',
    's3: s1 disagreement',
  ],
  ['replays its statements', replayStatements, 's1: s3 withheld'],
  [
    'replays statements of another cluster',
    (_, { links, state }) =>
      rewriteBatches(links, (batch) => [
        batch.bytes,
        signAs(state, { ...batch, clusterId: 'other' }, batch.statements),
      ]),
    's1: s3 invalid',
    's2: s3 invalid',
  ],
  [
    'forges a proof against another store',
    (cluster, { links, state }) => {
      const { group } = replicaOf(cluster.store('s1'));
      const author = {
        ...cluster.store('s1').metadata,
        clusterId: cluster.store('s1').node.clusterId,
        storeId: 's1',
      };
      const [one, other] = [2, 3].map((candidate) =>
        signAs(state, { ...author, run: new Uint8Array(16) }, [
          { kind: 'vote', group, raftId: 1, term: 9, candidate },
        ]),
      ) as [Uint8Array, Uint8Array];
      for (const body of [one, other]) links.send('s1', Lane.consensus, FrameKind.statements, body, 'normal');
      links.send('s2', Lane.consensus, FrameKind.proof, encodeProof(one, other), 'normal');
    },
    's1: s3 invalid',
    's2: s3 invalid',
  ],
  [
    'sends random bytes',
    (_, { links }) => {
      const random = new Prng(1);
      for (const kind of [
        FrameKind.statementRequests,
        FrameKind.statements,
        FrameKind.publicKey,
        FrameKind.proof,
      ]) {
        for (const length of [0, 1, 32, 200, 4_100, 4_101]) {
          const body = Uint8Array.from({ length }, () => random.below(256));
          links.send('s2', Lane.consensus, kind, body, 'normal');
        }
      }
    },
    's2: s3 invalid',
  ],
  ['stays silent', (_, { links }) => rewriteBatches(links, () => []), 's1: s3 withheld'],
  [
    'signs other applied entries after an apparent restart',
    (_, { links, state }) =>
      rewriteBatches(links, (batch) => {
        const others = batch.statements.map((each) =>
          isChainOfGroup(each) ? { ...each, chain: new Uint8Array(32) } : each,
        );
        const author = { ...batch, run: new Uint8Array(16) };
        return batch.storeId === 's3' ? [batch.bytes, signAs(state, author, others)] : [batch.bytes];
      }),
    's1: s3 conflict',
    's1: s3 disagreement',
    's2: s3 conflict',
    's2: s3 disagreement',
  ],
];

test.each(misbehaviours)(
  'a store that %s causes a suspicion, which removes nothing',
  (_, misbehave, ...expected) => {
    const cluster = start({ count: 4 }, { replaceAfterMs: 1_000 });
    const keys = cluster.config.stores;
    misbehave(cluster, cluster.store('s3'));
    writeFor(cluster, NAMED_WITHIN_MS - 1_000);
    expect(suspicions(cluster)).toEqual(expected);
    expect(problems(cluster).join()).toMatch(/warning: store s\d suspects store s3/);
    expect(findingsLogged(cluster)).toHaveLength(expected.length);
    expect(cluster.config.stores).toEqual(keys);
    expect([proven(cluster), storesOf(cluster)]).toEqual([[], ['s1 s2 s3', 's1 s2 s3']]);
  },
);

test('a leader and a voter that stay silent are suspected until they sign', () => {
  const cluster = start();
  let isSilent = true;
  for (const id of ['s1', 's2'])
    rewriteBatches(cluster.store(id).links, ({ bytes }) => (isSilent ? [] : [bytes]));
  cluster.lead(1, 's2');
  cluster.run(8_000);
  const found = cluster.admin('evidence', {}).suspicions.filter(({ reporter }) => reporter === 's3');
  expect(found).toMatchObject([{ storeId: 's2', kind: 'withheld' }]);
  isSilent = false;
  cluster.run(3_000);
  expect(suspicions(cluster)).toEqual([]);

  const { links, state } = cluster.store('s3');
  rewriteBatches(links, (batch) => [
    signAs(
      state,
      batch,
      batch.statements.filter(({ kind }) => kind !== 'vote'),
    ),
  ]);
  cluster.lead(1, 's1');
  cluster.run(8_000);
  expect(cluster.admin('evidence', {}).suspicions).toMatchObject([
    { reporter: 's1', storeId: 's3', what: expect.stringContaining('its vote in term') },
  ]);
});

test('honest stores keep signing through restarts, snapshots, outages and policy changes, and then fall quiet', () => {
  const cluster = start({ tuning: { logKeepBytes: 4_096 } });
  const keys = cluster.config.stores.map(({ publicKey }) => publicKey);
  const s3 = cluster.store('s3');
  cluster.block(/s3/, /s[12]/);
  cluster.fill(Array.from({ length: 50 }, (_, at) => [`key ${at}`, 'x'.repeat(500)]));
  writeFor(cluster, 9_000);
  s3.crash();
  cluster.unblock();
  s3.start();
  writeFor(cluster, 2_000);
  expect(cluster.lines('snapshot-installed', [s3])).not.toEqual([]);
  const chain = must(chainHex(cluster, s3), 'the snapshot carried the chain');
  expect(cluster.stores.map((store) => chainHex(cluster, store))).toEqual([chain, chain, chain]);
  cluster.policy({ evidence: false });
  expect(cluster.config.stores.filter(({ publicKey }) => publicKey !== undefined)).toEqual([]);
  writeFor(cluster, 1_000);
  expect(replicaOf(s3).annotation).toHaveLength(8);
  cluster.policy({ evidence: true });
  writeFor(cluster, 2_000);
  expect(cluster.config.stores.map(({ publicKey }) => publicKey)).toEqual(keys);

  // An entry that is applied just before a restart is signed after it.
  const signedTo: number[] = [];
  cluster.put('last', 'value');
  cluster.block(/s[12]/, /s3/);
  cluster.run(200);
  s3.crash();
  cluster.unblock();
  s3.start();
  rewriteBatches(s3.links, ({ statements, bytes }) => {
    for (const each of statements) if (isChainOfGroup(each)) signedTo.push(each.index);
    return [bytes];
  });
  cluster.run(8_000);
  expect(signedTo).toContain(replicaOf(s3).applied.index);
  expect(findingsLogged(cluster)).toEqual([]);
  expect(framesWhileIdle(cluster)).toBe(0);
});

test('a store whose key differs from the registered one signs nothing until the keys are registered again', () => {
  const cluster = start();
  const s3 = cluster.store('s3');
  s3.state.put(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x20), new Uint8Array(32));
  s3.state.commit(() => {});
  cluster.run(100);
  s3.crash();
  s3.start();
  writeFor(cluster, 2_000);
  expect(problems(cluster)).toContain(
    'warning: store s3 signs nothing, because the config holds another key for it',
  );
  cluster.policy({ evidence: false });
  cluster.policy({ evidence: true });
  writeFor(cluster, 3_000);
  expect(problems(cluster).join()).not.toMatch(/signs nothing|suspects/);
  expect(s3.node.stats().evidence?.verified).toBeGreaterThan(0);
});

test('a proof needs one key, one replica and one question, and fails if any byte changes', () => {
  const signer = nodeSigning.signer(nodeSigning.sha256(utf8Encode('key')));
  const author = { clusterId: 'c', storeId: 's1', incarnation: 'i', run: new Uint8Array(16) };
  const vote = { kind: 'vote', group: { gid: 1, incarnation: 2 }, raftId: 1, term: 3, candidate: 2 } as const;
  const first = signBatch(signer, author, [vote]);
  const proofWith = (statement: object, other: object = {}, key = signer): Uint8Array =>
    encodeProof(first, signBatch(key, { ...author, ...other }, [{ ...vote, candidate: 3, ...statement }]));
  const isValid = (bytes: Uint8Array): boolean =>
    verifyProof(`flotilla-proof-1 ${Buffer.from(bytes).toString('hex')}\n`).isValid;

  const proof = proofWith({});
  expect(isValid(proof)).toBe(true);
  const groups = [{ group: { gid: 2, incarnation: 2 } }, { group: { gid: 1, incarnation: 3 } }];
  for (const change of [{ candidate: 2 }, { term: 4 }, { raftId: 4 }, ...groups])
    expect(isValid(proofWith(change))).toBe(false);
  for (const change of [{ clusterId: 'd' }, { storeId: 's2' }, { incarnation: 'j' }])
    expect(isValid(proofWith({}, change))).toBe(false);
  const restarted = { ...author, run: new Uint8Array(16).fill(1) };
  expect(isValid(proofWith({}, restarted))).toBe(true);
  const chainProof = (kind: 'log' | 'applied', change: object, other = author): boolean => {
    const one = { ...vote, kind, epoch: 4, index: 5, chain: new Uint8Array(32) };
    const another = { ...one, chain: new Uint8Array(32).fill(1), ...change };
    return isValid(encodeProof(signBatch(signer, author, [one]), signBatch(signer, other, [another])));
  };
  const changes = [{}, { term: 4 }, { epoch: 5 }, { index: 6 }, { chain: new Uint8Array(32) }];
  expect(changes.map((change) => chainProof('log', change))).toEqual([true, false, false, false, false]);
  expect(changes.map((change) => chainProof('applied', change))).toEqual([true, true, false, false, false]);
  expect([chainProof('log', {}, restarted), chainProof('applied', {}, restarted)]).toEqual([true, false]);
  expect(chainProof('log', { kind: 'applied' })).toBe(false);
  expect(isValid(proofWith({}, {}, nodeSigning.signer(new Uint8Array(32))))).toBe(false);
  for (const [at, byte] of proof.entries())
    expect(isValid(proof.with(at, byte ^ (1 << (at % 8))))).toBe(false);
  expect(() => openBatch(signBatch(signer, author, Array(17).fill(vote)), nodeSigning)).toThrow();
});

test('a recovered cluster keeps its keys and proofs, and the statements of the former one conflict with nothing', () => {
  const cluster = start({}, { replaceAfterMs: 0 });
  equivocate(cluster);
  cluster.until(() => proven(cluster).length > 0, NAMED_WITHIN_MS);
  const { stores, extensions } = cluster.config;
  const logged = findingsLogged(cluster).length;
  recover(cluster, 's2');
  cluster.store('s3').wipe();
  cluster.store('s3').start();
  cluster.until(() => cluster.config.stores.filter(({ publicKey }) => publicKey !== undefined).length === 2);
  cluster.admin('setReplicas', { requestId: 'grow', plan: false, gid: 1, stores: ['s2', 's3'] });
  writeFor(cluster, 4_000);
  expect(cluster.config.stores[0]).toMatchObject({ storeId: 's2', publicKey: stores[1]?.publicKey });
  expect(cluster.config.extensions?.proofs).toEqual(extensions?.proofs);
  expect(cluster.store('s3').node.stats().evidence?.verified).toBeGreaterThan(0);
  expect(chainHex(cluster, cluster.store('s3'))).toBe(
    must(chainHex(cluster, cluster.store('s2')), 'a chain'),
  );
  expect(findingsLogged(cluster)).toHaveLength(logged);
});
