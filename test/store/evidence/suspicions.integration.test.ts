// @module-tag release
import { MessageKind, must, Prng } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { encodeProof, FrameKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { plainMessage } from '../../../packages/host/src/replication/heartbeats.ts';
import { propose } from '../../../packages/store/src/calls/propose.ts';
import { FIXED_INTERVAL } from '../../../packages/store/src/evidence/chain-history.ts';
import { startChainEntry } from '../../../packages/store/src/evidence/chains.ts';
import type { ClusterFixture } from '../../support/store/cluster.ts';
import {
  altered,
  applyAlteredEntry,
  chainHex,
  findingsLogged,
  isChainOfGroup,
  NAMED_WITHIN_MS,
  problems,
  proven,
  recordChains,
  replayStatements,
  replicaOf,
  sendConflictingEntries,
  sendMessage,
  start,
  startWide,
  storesOf,
  suspicions,
  voteTwice,
  writeBusily,
  writeFor,
} from '../../support/store/evidence.ts';
import type { StoreFixture } from '../../support/store/store.ts';
import { rewriteBatches, rewriteMessages, signAs } from '../../support/store/tampering.ts';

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
