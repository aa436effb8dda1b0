import { utf8Decode } from '@flotilla/base';
import { expect, test } from 'vitest';
import { credentialOf, secure, tokenOf } from '../../support/store/auth.ts';
import { listQueues, prefixesOf, scrape, startCluster, withDb } from './fixture.ts';

test('the figures equal those of stats(), and an empty queue disappears', async () => {
  const cluster = startCluster();
  expect(await listQueues(cluster)).toEqual({
    queues: [],
    unreadShards: 0,
    partlySearchedShards: 0,
    isTruncated: false,
  });
  await withDb(cluster, async (db) => {
    const mail = db.namespace('shop/').queue<string>('mail');
    const started = Promise.withResolvers<void>();
    await mail.add('bad', { id: '1', attempts: 1 });
    await mail.add('slow', { id: '2' });
    const worker = mail.work(
      ({ data }) => {
        if (data === 'bad') throw new Error('no such mailbox');
        started.resolve();
        return new Promise(() => {});
      },
      { onError: () => {} },
    );
    await started.promise;
    // An ID that looks like a queue is none.
    for (const id of ['a', 'b', 'queue/{other}/']) await mail.add('due', { id });
    for (const id of ['c', 'd']) await mail.add('later', { id, delay: 3_600_000 });
    await new Promise<void>((resolve) => cluster.time.set(2_000, resolve));
    const { queues } = await db.admin.queues();
    const { oldestDueMs, ...exact } = await mail.stats();
    expect(exact).toEqual({ due: 3, delayed: 2, running: 1, failed: 1 });
    expect(queues).toMatchObject([exact]);
    expect(Math.abs((queues[0]?.oldestDueMs ?? 0) - oldestDueMs)).toBeLessThan(500);
    expect(prefixesOf({ queues })).toEqual(['shop/queue/{mail}/']);
    await worker.close({ timeout: 1 });
  });
  await withDb(cluster, (db) => db.deleteRange({ prefix: 'shop/' }));
  expect((await listQueues(cluster)).queues).toEqual([]);
  expect(scrape(cluster)).toEqual([]);
});

test('a list has a queue that was created directly after the previous list', async () => {
  await withDb(startCluster(), async (db) => {
    await db.put('ready', '');
    expect((await db.admin.queues()).queues).toEqual([]);
    await db.queue('mail').add(1);
    expect(await db.admin.queues()).toMatchObject({ queues: [{ due: 1 }], unreadShards: 0 });
  });
});

test('a user sees the names of the queues that it may read, and a monitor the figures of all', async () => {
  const cluster = startCluster();
  await cluster.drive(async () => {
    const root = await secure(cluster);
    for (const namespace of ['a/', 'b/'])
      await root.namespace(namespace).queue('mail').add('secret', { id: '1' });
    const { auth } = root.admin;
    await auth.addRole('names', { read: ['b/queue/{mail}/stats'] });
    await auth.addUser('monitor', { roles: ['monitor'], tokens: [tokenOf('monitor')] });
    await auth.addUser('scraper', { roles: ['monitor', 'names'], tokens: [tokenOf('scraper')] });
    const seenBy = async (user: string) =>
      prefixesOf(await (await cluster.connect(credentialOf(user))).admin.queues());
    expect(await seenBy('root')).toEqual(['a/queue/{mail}/', 'b/queue/{mail}/']);
    expect(await seenBy('alice')).toEqual(['a/queue/{mail}/']);
    expect(await seenBy('monitor')).toEqual([undefined, undefined]);
    expect(await seenBy('scraper')).toEqual(['b/queue/{mail}/', undefined]);
    const scraper = await cluster.connect(credentialOf('scraper'));
    await expect(scraper.get('b/queue/{mail}/j/1')).rejects.toThrow('permission denied');
  });
  const scraped: string[] = [];
  for (const { node } of cluster.stores) {
    const access = node.accessOf({ credential: credentialOf('scraper'), remoteAddress: 'prometheus:1' });
    node.ledQueues(1_000, access, ({ queues }) =>
      scraped.push(...queues.map(({ prefix }) => utf8Decode(prefix))),
    );
  }
  cluster.run(1_000);
  expect(scraped).toEqual(['b/queue/{mail}/']);
});

test('a store that counts for longer than a list waits reports its previous counts, for one minute', async () => {
  const cluster = startCluster();
  await withDb(cluster, (db) => db.queue('mail').add(1));
  // The counting shares the rate limit of the scrub, which has used up five seconds of it.
  const listSlowly = () => {
    for (const { node } of cluster.stores) {
      node.host.background.setRate('scrub', 1_000);
      node.host.background.charge('scrub', 6_000);
    }
    return listQueues(cluster);
  };
  expect(await listSlowly()).toMatchObject({ queues: [], unreadShards: 4 });
  cluster.run(5_000);
  expect(await listSlowly()).toMatchObject({ queues: [{ due: 1 }], unreadShards: 4 });
  cluster.run(70_000);
  expect(await listSlowly()).toMatchObject({ queues: [], unreadShards: 4 });
});
