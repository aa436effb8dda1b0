import { Reader, utf8Encode } from '@flotilla/base';
import {
  beginEvents,
  beginResults,
  endEvents,
  endResults,
  FrameKind,
  readPoll,
  Status,
  writeEvent,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { FacadeHarness } from './testing/facade-harness.ts';

// The client's side of doubling the shard count, against the fake cluster.

const keys = Array.from({ length: 400 }, (_, at) => `k${1000 + at}`);

async function filled() {
  const harness = new FacadeHarness();
  const db = await harness.connect();
  await harness.run(db.putMany(keys.map((key) => [key, key] as const)));
  return { harness, cluster: harness.cluster, db };
}

/** Makes the stores execute the next write batch, double the shards and drop the connection instead of replying. */
function doubleAfterLostWrite({ cluster, time }: FacadeHarness) {
  let isDone = false;
  for (const store of cluster.stores.values()) {
    store.script = (seen) => {
      if (isDone || seen.kind !== 'write') return 'serve';
      isDone = true;
      time.soon(() => cluster.double());
      return 'serve-then-break';
    };
  }
}

test.each([false, true])('keys are found after two doublings (config pushed: %s)', async (isPushed) => {
  const { harness, cluster, db } = await filled();
  cluster.double();
  cluster.double();
  if (isPushed) cluster.pushConfig();
  expect((await harness.run(db.getMany(keys))).map((record) => record?.text())).toEqual(keys);
  await harness.run(db.put('new', 'v'));
  expect(cluster.shard(cluster.shardOfKey('new')).sorted().at(-1)?.key).toEqual(
    new TextEncoder().encode('new'),
  );
  expect(await harness.run((await harness.connect()).count())).toBe(keys.length + 1);
});

test.each([false, true])('a scan continues in both halves (reverse: %s)', async (reverse) => {
  const { harness, cluster, db } = await filled();
  const seen: string[] = [];
  const scan = async () => {
    // The limit makes the pages small.
    for await (const { key } of db.scan({ reverse, limit: 399 })) {
      if (seen.push(key) === 1) cluster.double();
    }
  };
  for (const shard of cluster.shards)
    for (const record of shard.records.values()) record.value = new Uint8Array(100_000);
  await harness.run(scan());
  expect(seen).toEqual((reverse ? keys.toReversed() : keys).slice(0, 399));
  expect(cluster.reads.some(({ reads }) => reads.some(({ shard }) => shard > 4095))).toBe(true);
});

test('a write that executed before the split is not repeated', async () => {
  const { harness, db } = await filled();
  doubleAfterLostWrite(harness);
  await harness.run(Promise.all(keys.slice(0, 20).map((key) => db.append(key, '!'))));
  const records = await harness.run(db.getMany(keys.slice(0, 20)));
  expect(records.map((record) => record?.text())).toEqual(keys.slice(0, 20).map((key) => `${key}!`));
});

test('a range delete covers both halves and counts each record once', async () => {
  const { harness, cluster, db } = await filled();
  doubleAfterLostWrite(harness);
  expect(await harness.run(db.deleteRange({ prefix: 'k' }))).toEqual({ deleted: keys.length });
  expect(cluster.shards.map((shard) => shard.records.size)).toEqual(Array(16).fill(0));
  await harness.run(db.put('after', 'v'));
  const last = cluster.writes.at(-1);
  expect(last?.floor).toBe(last?.commands[0]?.seq);
});

/** Serves polls from one event per key, whose revision is 1,000 plus the key's index. Each response has one event per shard. */
function serveEvents({ cluster }: FacadeHarness) {
  for (const store of cluster.stores.values()) {
    store.onPoll = (end, body) => {
      const { request, positions } = readPoll(new Reader(body));
      store.sendFrame(end, FrameKind.reply, (out) => {
        const lengthAt = beginResults(out, request);
        out.u32(0);
        for (const { shard, depth, revision } of positions) {
          const { splits, epoch } = cluster.shard(shard);
          if (depth < splits.length) {
            out.u8(Status.split);
            out.u8(splits.length);
            out.u32(epoch);
            out.u53(0);
            continue;
          }
          const at = keys.findIndex(
            (key, index) => 1_000 + index > revision && cluster.shardOfKey(key) === shard,
          );
          const head = beginEvents(out);
          const key = utf8Encode(keys[at] ?? '');
          if (at >= 0) writeEvent(out, { revision: 1_000 + at, createVersion: 1, key, value: key });
          endEvents(out, head, at < 0 ? 0 : 1, at < 0 ? revision : 1_000 + at, false);
        }
        endResults(out, lengthAt);
      });
    };
  }
}

test.each([30, 60, 200])(
  'a watch delivers each event once across a split, resumed after %i',
  async (first) => {
    const { harness, cluster, db } = await filled();
    serveEvents(harness);
    const seen: string[] = [];
    const take = async (from: typeof db, count: number, cursor?: string) => {
      for await (const event of from.watch({ prefix: 'k', cursor })) {
        if (seen.push(event.key) === 30) cluster.double();
        if (seen.length === count) return event.cursor;
      }
      return undefined;
    };
    const other = await harness.connect();
    await harness.run(take(other, keys.length, await harness.run(take(db, first))));
    expect(seen.sort()).toEqual(keys);
  },
);
