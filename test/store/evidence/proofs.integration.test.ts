import { MessageKind, must, utf8Encode, Writer } from '@flotilla/base';
import { verifyProof } from '@flotilla/client';
import { Lane } from '@flotilla/ports';
import { nodeSigning } from '@flotilla/transport';
import {
  encodeProof,
  encodeStatementRequests,
  FrameKind,
  openBatch,
  signBatch,
  writeConfig,
} from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { encodeChangeNote } from '../../../packages/host/src/replica/membership.ts';
import { plainMessage } from '../../../packages/host/src/replication/heartbeats.ts';
import { propose } from '../../../packages/store/src/calls/propose.ts';
import { startChainEntry } from '../../../packages/store/src/evidence/chains.ts';
import {
  decide,
  equivocate,
  findingsLogged,
  isChainOfGroup,
  NAMED_WITHIN_MS,
  problems,
  proven,
  replicaOf,
  sendMessage,
  start,
  startWide,
  storesOf,
  suspicions,
  voteTwice,
  writeBusily,
  writeFor,
} from '../../support/store/evidence.ts';
import { rewriteBatches, rewriteFrames, rewriteMessages, signAs } from '../../support/store/tampering.ts';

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
      if (kind === 'log' && index === last) signed.add(chain.toHex());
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

  expect([proven(cluster), cluster.config.stores[0]?.publicKey]).toEqual([['s1'], publicKey.toHex()]);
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

test('a leader that signs conflicting entries is proven faulty in a busy group of five', () => {
  const cluster = startWide(1);
  writeBusily(cluster, 1_000);
  equivocate(cluster);
  writeBusily(cluster, NAMED_WITHIN_MS, () => proven(cluster).length > 0);
  expect(proven(cluster)).toEqual(['s1']);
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
