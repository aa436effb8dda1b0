import { Prng } from '@flotilla/base';
import { Op, parseAdminResult, type StatusPage } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import { SlowNetwork } from '../../support/store/slow-network.ts';

const HEALTHY = '1 Healthy: 3 stores up, 1 data group with a leader, all 2 shards are served.';
const BEHIND = '0 Degraded: store s3 cannot take over, because it is behind; all 2 shards are served.';

/** Starts one idle data group. s1 leads it and the controller, and the links of s3 can be slowed. */
function start(): { cluster: ClusterFixture; network: SlowNetwork } {
  const cluster = new ClusterFixture({ shardCount: 2 });
  const network = new SlowNetwork(cluster, /^s3/, /^s[12]/);
  cluster.serving();
  for (const gid of [0, 1]) if (cluster.leader(gid).id !== 's1') cluster.lead(gid, 's1');
  cluster.run(3_000);
  return { cluster, network };
}

function statusOf(cluster: ClusterFixture): StatusPage {
  const client = cluster.client();
  const slot = client.admin('status', { after: '' });
  cluster.until(() => slot.value !== undefined);
  client.close();
  return parseAdminResult('status', (slot.value as unknown as { result: never }).result);
}

function summary(cluster: ClusterFixture): string {
  const { tolerance, headline } = statusOf(cluster);
  return `${tolerance?.stores} ${headline}`;
}

/** Polls the status, and returns each summary that differs from the one before. */
function summaries(cluster: ClusterFixture, ms: number): string[] {
  const seen: string[] = [];
  for (const endMs = cluster.time.monoMs() + ms; cluster.time.monoMs() < endMs; cluster.run(100)) {
    const text = summary(cluster);
    if (text !== seen.at(-1)) seen.push(text);
  }
  return seen;
}

/** Peer links compress their messages. */
function incompressible(bytes: number, seed: number): string {
  const random = new Prng(seed);
  return Buffer.from(Array.from({ length: bytes }, () => 33 + random.below(94))).toString();
}

/** Each caller writes again as soon as its write has ended. Returns the function that stops them and counts the writes. */
function load(cluster: ClusterFixture, callers: number, bytes: number): () => number {
  let [count, isStopped] = [0, false];
  const write = (key: string, value: string): void =>
    cluster.write(Op.put, key, value, {}, () => {
      count++;
      if (!isStopped) write(key, value);
    });
  for (let at = 0; at < callers; at++) write(`key ${at}`, incompressible(bytes, at));
  return () => {
    isStopped = true;
    return count;
  };
}

test.each([
  ['small values', 4, 100, 5],
  ['small values and a distant follower', 4, 100, 150],
  ['large values and a distant follower', 1, 100_000, 150],
])(
  'the status is constant with %s, across a change of leader and idle times',
  { tags: 'release' },
  (_, callers, bytes, delayMs) => {
    const { cluster } = start();
    cluster.delayMs = (from, to) => ([from, to].some((name) => name.startsWith('s3')) ? delayMs : 5);
    expect(summaries(cluster, 15_000)).toEqual([HEALTHY]);
    const stop = load(cluster, callers, bytes);
    expect(summaries(cluster, 6_000)).toEqual([HEALTHY]);
    cluster.lead(1, 's2');
    expect(summaries(cluster, 3_000)).toEqual([HEALTHY]);
    expect(stop()).toBeGreaterThan(200 * callers);
    expect(summaries(cluster, 8_000)).toEqual([HEALTHY]);
  },
);

/** Writes a burst that s3 needs several seconds to receive. */
function burst(cluster: ClusterFixture, network: SlowNetwork): void {
  network.bytesPerMs = 500;
  const stop = load(cluster, 3, 20_000);
  cluster.until(() => (cluster.store('s1').node.host.replica(1)?.raft.commitIndex ?? 0) > 160);
  stop();
  cluster.run(300);
}

/** Polls the status, and returns how many entries s3 lacks when it first counts. */
function lackedWhenCounted(cluster: ClusterFixture): number {
  for (let polls = 0; statusOf(cluster).tolerance?.stores !== 1; polls++) {
    expect(polls).toBeLessThan(600);
    cluster.run(50);
  }
  const [leader = 0, follower = 0] = [cluster.leader(1), cluster.store('s3')].map(
    ({ node }) => node.host.replica(1)?.raft.lastIndex,
  );
  return leader - follower;
}

test('a follower on a slow link does not count from the end of a burst until it has caught up, also with a new leader', () => {
  const { cluster, network } = start();
  burst(cluster, network);
  expect(summary(cluster)).toBe(BEHIND);
  expect(statusOf(cluster).problems).toMatchObject([
    {
      code: 'cannot-take-over',
      evidence: expect.stringMatching(/^this affects group 1; .* it lacks \d+ committed/),
    },
  ]);
  cluster.lead(1, 's2');
  // The report of s3 can be late on its full link.
  const seen = summaries(cluster, 27_000).filter((text) => !text.startsWith('0 Degraded: store s3 is down'));
  expect(seen).toEqual([BEHIND, HEALTHY]);
});

test.each<[string, (cluster: ClusterFixture) => void]>([
  ['a transfer of leadership', (cluster) => cluster.lead(1, 's2')],
  [
    'a restart of the leader',
    (cluster) => {
      cluster.store('s1').crash();
      cluster.store('s1').start();
      cluster.until(() => cluster.stores.some((store) => store.node.host.replica(0)?.isLeader));
    },
  ],
  [
    'a silence of the leader',
    (cluster) => {
      cluster.delayMs = (from, to) => ([from, to].some((name) => name.startsWith('s1')) ? 3_000 : 0.3);
      cluster.run(3_000);
      cluster.delayMs = () => 0.3;
    },
  ],
])('a follower that is behind does not count after %s', (_, disturb) => {
  const { cluster, network } = start();
  burst(cluster, network);
  disturb(cluster);
  expect(lackedWhenCounted(cluster)).toBe(0);
});

test('a follower does not count until it has installed its snapshot', () => {
  const { cluster, network } = start();
  cluster.store('s3').crash();
  cluster.store('s3').wipe();
  cluster.fill(Array.from({ length: 100 }, (_, at) => [`key ${at}`, incompressible(20_000, at)] as const));
  network.bytesPerMs = 200;
  cluster.store('s3').start();
  const seen = summaries(cluster, 40_000);
  expect(seen.at(-1)).toBe(HEALTHY);
  expect(network.bytes).toBeGreaterThan(2_000_000);
  expect(seen.slice(0, -1).filter((text) => !text.startsWith('0 Degraded'))).toEqual([]);
});

test.each([
  ['2>3 3>2', 's2'],
  ['2>3', 's2'],
  ['3>2', 's2'],
  ['1>3', 's1'],
  ['3>1', 's1'],
])('s3 does not count while the messages %s of an idle cluster are lost', (links, peer) => {
  const { cluster } = start();
  cluster.delayMs = (from, to) =>
    links.includes(`${/^s(\d)/.exec(from)?.[1]}>${/^s(\d)/.exec(to)?.[1]}`) ? Number.POSITIVE_INFINITY : 0.3;
  cluster.run(4_100);
  expect(summaries(cluster, 30_000).filter((text) => !text.startsWith('0 Degraded'))).toEqual([]);
  expect(statusOf(cluster).problems.map(({ what }) => what)).toContain(
    `store s3 cannot take over, because it is not connected to ${peer}`,
  );
  cluster.delayMs = () => 0.3;
  cluster.unblock();
  cluster.run(10_000);
  expect(summary(cluster)).toBe(HEALTHY);
});
