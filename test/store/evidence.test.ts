import { EMPTY_BYTES, MessageKind, must, Prng, utf8Encode, Writer } from '@flotilla/base';
import { verifyProof } from '@flotilla/client';
import { Lane } from '@flotilla/ports';
import { nodeSigning } from '@flotilla/transport';
import {
  type ClusterPolicy,
  encodeProof,
  encodeStatementRequests,
  FrameKind,
  openBatch,
  provenFaulty,
  type Statement,
  signBatch,
  writeRaftMessage,
} from '@flotilla/wire';
import { expect, test, vi } from 'vitest';
import { plainMessage } from '../../packages/host/src/replication/heartbeats.ts';
import { AdminRouter } from '../../packages/store/src/admin/router.ts';
import { EntryDigests } from '../../packages/store/src/evidence/entry-digests.ts';
import { ClusterFixture, type ClusterOptions } from './fixture/cluster.ts';
import { recover } from './fixture/recovery.ts';
import type { StoreFixture } from './fixture/store.ts';
import { rewriteBatches, rewriteFrames, rewriteMessages, signAs } from './fixture/tampering.ts';

const NAMED_WITHIN_MS = 10_000;

/** Group 1 is on s1 to s3 and led by s1; s2 leads the controller. */
function start(options: ClusterOptions = {}, policy: Partial<ClusterPolicy> = {}): ClusterFixture {
  const cluster = ClusterFixture.start({ shardCount: 4, groups: [['s1', 's2', 's3']], ...options });
  cluster.lead(1, 's1');
  cluster.lead(0, 's2');
  cluster.policy({ evidence: true, ...policy });
  cluster.until(() => cluster.config.stores.every(({ publicKey }) => publicKey !== undefined));
  cluster.run(2_500);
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

/** The leader s1 sends s3 another entry than s2, and signs for each the chain that it expects. */
function equivocate(cluster: ClusterFixture): void {
  const [leader, victim] = [cluster.store('s1'), cluster.store('s3')];
  const forVictim = (statement: Statement): Statement => {
    if (statement.kind !== 'chain' || statement.group.gid !== 1) return statement;
    const digests = new EntryDigests(replicaOf(victim), nodeSigning, statement.last + 1);
    digests.extendFromLog(victim.log, statement.first);
    return { ...statement, chain: digests.chainOf(statement) ?? statement.chain };
  };
  rewriteBatches(leader.links, (batch, to) => [
    to === 's3' && batch.storeId === 's1'
      ? signAs(leader.state, batch, batch.statements.map(forVictim))
      : batch.bytes,
  ]);
  sendConflictingEntries(cluster);
}

/** The leader s1 makes both followers campaign in one term, and grants both requests. Returns the term. */
function voteTwice(cluster: ClusterFixture): number {
  const { links } = cluster.store('s1');
  const { group, raft } = replicaOf(cluster.store('s1'));
  const { term } = raft;
  rewriteMessages(links, 1, (message) =>
    message.kind === MessageKind.voteResp ? { ...message, reject: false, context: EMPTY_BYTES } : message,
  );
  for (const to of [2, 3]) {
    const out = new Writer();
    writeRaftMessage(out, group, plainMessage(MessageKind.timeoutNow, 1, to, term));
    links.send(`s${to}`, Lane.consensus, FrameKind.raft, out.take(), 'urgent');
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
    const overview = vi.spyOn(AdminRouter.prototype, 'overview');
    tampered.node.overview(() => {});
    const router = overview.mock.contexts[0] as AdminRouter;
    overview.mockRestore();
    router.decided({ kind: 'recordProof', storeId: 's1', incarnation: named.incarnation, proof });
    cluster.until(() => proven(cluster).length > 0);
    cluster.run(7_000);
    expect(replicaOf(victim).raft).toMatchObject({ role: 'leader', term });
    expect(storesOf(cluster)).toEqual(['s1 s2 s3', 's1 s2 s3']);
    expect(problems(cluster).filter((each) => /proof|misbehaved/.test(each))).toEqual([
      'critical: the config holds a false proof against store s1',
    ]);
    expect(cluster.store('s3').node.stats().evidence?.proofs).toBe(0);
  },
);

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

test('the requests of one store cause a bounded amount of hashing per second', () => {
  const cluster = start();
  const { group } = replicaOf(cluster.store('s1'));
  const chain = { kind: 'chain', group, raftId: 1, term: 1, chain: new Uint8Array(32) } as const;
  // Stands for a replica that has applied many entries.
  const statements = vi.spyOn(EntryDigests.prototype, 'statements');
  statements.mockReturnValue([{ ...chain, first: 4_097, last: 8_192 }]);
  const body = encodeStatementRequests(Array(64).fill({ group, first: 4_097, last: 8_192 }));
  for (let frame = 0; frame < 8; frame++)
    cluster.store('s3').links.send('s1', Lane.consensus, FrameKind.statementRequests, body, 'normal');
  cluster.run(500);
  const answered = statements.mock.calls.length;
  statements.mockRestore();
  expect(answered).toBeGreaterThanOrEqual(64);
  expect(answered).toBeLessThanOrEqual(128);
});

test('a leader that declares its false entries skipped is suspected', () => {
  const cluster = start();
  const { links, state } = cluster.store('s1');
  const index = replicaOf(cluster.store('s1')).applied.index;
  sendConflictingEntries(cluster);
  const falseTo = replicaOf(cluster.store('s1')).applied.index;
  rewriteBatches(links, (batch) => {
    const statements = batch.statements.map((each) =>
      each.kind === 'chain' && each.group.gid === 1 && each.first <= falseTo && each.last > index
        ? { ...each, kind: 'skipped' as const }
        : each,
    );
    return [batch.storeId === 's1' ? signAs(state, batch, statements) : batch.bytes];
  });
  writeFor(cluster, NAMED_WITHIN_MS - 1_000);
  expect(suspicions(cluster)).toEqual(expect.arrayContaining(['s2: s1 disagreement', 's3: s1 disagreement']));
});

test('a store that signs one entry per request is suspected', () => {
  const cluster = start();
  const { links, state, log } = cluster.store('s3');
  rewriteBatches(links, (batch) => {
    const statements = batch.statements.map((each) => {
      if (each.kind !== 'chain' || each.group.gid !== 1) return each;
      const digests = new EntryDigests(replicaOf(cluster.store('s3')), nodeSigning, each.first + 1);
      digests.extendFromLog(log, each.first);
      return must(digests.statements({ first: each.first, last: each.first })[0], 'the log has the entry');
    });
    return [signAs(state, batch, statements)];
  });
  for (let at = 0; at < 20; at++) cluster.put('key', `${at}`);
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
      each.kind === 'chain' ? { ...each, chain: new Uint8Array(32) } : each,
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
    (cluster, store) => {
      const replica = replicaOf(store);
      const apply = replica.applyEntry.bind(replica);
      replica.applyEntry = (entry) => apply(Object.assign(entry, { data: altered(entry.data) }));
      cluster.put('key', 'true');
    },
    's1: s3 disagreement',
    's2: s3 disagreement',
    's3: s1 disagreement',
  ],
  [
    'replays its statements',
    (_, { links }) => {
      let first: Uint8Array | undefined;
      rewriteBatches(links, ({ bytes }) => {
        first ??= bytes;
        return [first];
      });
    },
    's1: s3 withheld',
  ],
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
    'claims that it has no digests',
    (_, { links, state }) =>
      rewriteBatches(links, (batch) => {
        const skipped = batch.statements.map((each) =>
          each.kind === 'chain' ? { ...each, kind: 'skipped' as const } : each,
        );
        return [signAs(state, batch, skipped)];
      }),
    's1: s3 withheld',
  ],
  [
    'contradicts itself after an apparent restart, as on a restored disk',
    (cluster, { links, state }) => {
      rewriteBatches(links, (batch) => {
        const others = batch.statements.map((each) =>
          each.kind === 'vote' ? { ...each, candidate: 1 } : each,
        );
        const author = { ...batch, run: new Uint8Array(16) };
        return batch.storeId === 's3' ? [batch.bytes, signAs(state, author, others)] : [batch.bytes];
      });
      cluster.lead(1, 's2');
    },
    's1: s3 conflict',
    's2: s3 conflict',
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
  cluster.policy({ evidence: false });
  expect(cluster.config.stores.filter(({ publicKey }) => publicKey !== undefined)).toEqual([]);
  writeFor(cluster, 1_000);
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
    for (const each of statements)
      if (each.kind === 'chain' && each.group.gid === 1) signedTo.push(each.last);
    return [bytes];
  });
  cluster.run(8_000);
  expect(signedTo).toContain(replicaOf(s3).applied.index);
  expect(findingsLogged(cluster)).toEqual([]);

  let frames = 0;
  for (const { links } of cluster.stores) {
    for (const kind of [
      FrameKind.statementRequests,
      FrameKind.statements,
      FrameKind.publicKey,
      FrameKind.beat,
    ]) {
      rewriteFrames(links, kind, (body) => {
        frames++;
        return [body];
      });
    }
  }
  cluster.run(3_000);
  expect(frames).toBe(0);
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

test('a proof needs one process, one replica and one question, and fails if any byte changes', () => {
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
  for (const change of [
    { clusterId: 'd' },
    { storeId: 's2' },
    { incarnation: 'j' },
    { run: new Uint8Array(16).fill(1) },
  ])
    expect(isValid(proofWith({}, change))).toBe(false);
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
  expect(findingsLogged(cluster)).toHaveLength(logged);
});
