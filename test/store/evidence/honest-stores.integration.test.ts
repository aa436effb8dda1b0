import { must } from '@flotilla/base';
import { expect, test } from 'vitest';
import { FIXED_INTERVAL } from '../../../packages/store/src/evidence/chain-history.ts';
import {
  chainHex,
  equivocate,
  findingsLogged,
  framesWhileIdle,
  isChainOfGroup,
  NAMED_WITHIN_MS,
  problems,
  proven,
  replicaOf,
  start,
  writeBusily,
  writeFor,
} from '../../support/store/evidence.ts';
import { recover } from '../../support/store/recovery.ts';
import { rewriteBatches, rewriteMessages } from '../../support/store/tampering.ts';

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
