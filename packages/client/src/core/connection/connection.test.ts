import { BatchStatus, SERVED_FORMAT } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Harness } from '../../testing/harness.ts';

test('a failed connect gives the reason for each endpoint', () => {
  const harness = new Harness({ endpoints: ['a:1', 'b:2'] });
  harness.connect();
  expect(harness.started).toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  const message = typeof harness.started === 'object' ? harness.started.message : '';
  expect(message).toContain('a:1: connection refused');
  expect(message).toContain('b:2: connection refused');
});

test('an unresponsive endpoint does not block the others', () => {
  const harness = new Harness({ endpoints: ['a:1', 's2.test:1'] });
  harness.network.peers.set('a:1', 'silent');
  harness.core.start((failed) => {
    harness.started = failed ?? 'connected';
  });
  harness.time.advance(250);
  expect(harness.started).toBe('connected');
});

test('connect times out if no endpoint responds', () => {
  const harness = new Harness({ endpoints: ['a:1'], connectTimeoutMs: 2000 });
  harness.network.peers.set('a:1', 'silent');
  harness.connect();
  harness.time.advance(1900);
  expect(harness.started).toBeUndefined();
  harness.time.advance(100);
  expect(harness.started).toMatchObject({ message: expect.stringContaining('no response within 2000 ms') });
});

test('a single endpoint is redialled until the load balancer picks a running store', () => {
  const harness = new Harness({ endpoints: ['all:1'] });
  harness.time.set(4.5, () => harness.network.peers.set('all:1', harness.cluster.store('s2')));
  harness.connect();
  expect(harness.started).toBe('connected');
  harness.time.advance(10_000);
  expect(harness.network.dials).toHaveLength(5);
  expect(
    harness.core.links
      .all()
      .map((link) => link.storeId)
      .sort(),
  ).toEqual(['s1', 's2', 's3']);
});

test('an unresponsive single endpoint is redialled in parallel', () => {
  const harness = new Harness({ endpoints: ['all:1'] });
  harness.network.peers.set('all:1', 'silent');
  harness.connect();
  harness.time.advance(3500);
  expect(harness.started).toBeUndefined();
  harness.network.peers.set('all:1', harness.cluster.store('s2'));
  harness.time.advance(1000);
  expect(harness.started).toBe('connected');
});

test('a single dead endpoint fails after eight immediate attempts and is reported once', () => {
  const harness = new Harness({ endpoints: ['a:1'] }).connect();
  expect(harness.started).toMatchObject({ message: expect.stringContaining('(a:1: connection refused)') });
  expect(harness.network.dials).toHaveLength(8);
});

test('a single endpoint that limits the rate is redialled, and the failure gives that reason', () => {
  const harness = new Harness({ stores: ['s1'] }, (cluster) => {
    cluster.store('s1').refusal = { code: 'too-many-attempts', message: 'try again in 1 s' };
  }).connect();
  expect(harness.network.dials).toHaveLength(8);
  expect(harness.started).toMatchObject({ code: 'unavailable', details: { reason: 'too-many-attempts' } });
});

test('an incompatible protocol version is reported without a retry', () => {
  const harness = new Harness({ stores: ['s1'] }, (cluster) => {
    cluster.store('s1').refusal = { code: 'wrong-protocol', message: 'this store speaks protocol 7 to 9' };
  }).connect();
  expect(harness.started).toMatchObject({
    code: 'protocol',
    retry: 'never',
    message: expect.stringContaining('this store speaks protocol 7 to 9'),
  });
  expect(harness.network.dials).toHaveLength(1);
});

test('a store of another cluster is refused, in both directions', () => {
  const wanted = new Harness({ clusterId: 'other', stores: ['s1'] }).connect();
  expect(wanted.started).toMatchObject({ code: 'cluster-mismatch' });

  const mixed = new Harness({ groups: [1] }).warm();
  mixed.cluster.store('s1').stop();
  mixed.cluster.leaders.set(1, 's2');
  mixed.cluster.clusterId = 'other';
  mixed.cluster.store('s1').start();
  const before = mixed.cluster.seen.filter((seen) => seen.store === 's1').length;
  mixed.write('a', {}, 1000);
  mixed.time.advance(3000);
  expect(mixed.cluster.seen.filter((seen) => seen.store === 's1').length).toBe(before);
});

test.each([1, SERVED_FORMAT - 1])(
  'a cluster of format %i is refused at once, and receives no request',
  (format) => {
    const harness = new Harness({}, (cluster) => {
      cluster.format = format;
    });
    const write = harness.write('a', {}, 10_000);
    harness.connect();
    const message = expect.stringContaining('run `flotilla upgrade finalize` of version 0.8.0');
    expect(harness.started).toMatchObject({ code: 'protocol', retry: 'never', message });
    expect(write.failure).toMatchObject({ code: 'protocol', outcome: 'not-applied', message });
    expect(harness.cluster.seen).toEqual([]);
  },
);

test('stores are connected on demand, one connection each', () => {
  const harness = new Harness({ groups: [1] }).connect();
  expect(harness.network.dials.length).toBe(1);
  for (let at = 0; at < 50; at++) {
    harness.write(`key${at}`);
    harness.time.advance(20);
  }
  expect(harness.network.dials.length).toBeLessThanOrEqual(2);
});

test('a client backs off during a long outage and recovers promptly', () => {
  const harness = new Harness({ groups: [1] }).warm();
  for (const store of harness.cluster.stores.values()) store.stop();
  harness.time.advance(10);
  const dialled = harness.network.dials.length;
  const early = harness.write('a', {}, 1000);
  const late = harness.write('b', {}, 400_000);
  harness.time.advance(300_000);
  expect(early.end).toBe('unavailable/not-applied');
  expect(early.failure?.message).toContain('connection refused');
  // Three stores, each about once a second.
  expect(harness.network.dials.length - dialled).toBeLessThan(3 * 400);
  for (const store of harness.cluster.stores.values()) store.start();
  harness.time.advance(3000);
  expect(late.end).toBe('ok');
});

test('a silent store with requests in flight is pinged, then disconnected', () => {
  const harness = new Harness({ groups: [1] }).warm();
  const store = harness.cluster.store('s1');
  store.script = () => 'ignore';
  store.answersPings = false;
  const write = harness.write('a');
  harness.time.advance(1700);
  expect(store.pings).toBeGreaterThan(0);
  harness.cluster.leaders.set(1, 's2');
  harness.time.advance(3000);
  expect(write.end).toBe('ok');
});

test('a request is not retried while its store responds to pings', () => {
  const harness = new Harness({ groups: [1] }).warm();
  harness.cluster.store('s1').script = () => 'ignore';
  const write = harness.write('a', {}, 9000);
  harness.time.advance(8000);
  expect(write.end).toBe('open');
  expect(harness.cluster.writes.length).toBe(1);
  harness.time.advance(1100);
  expect(write.end).toBe('deadline/unknown');
});

test('one deadline covers all retries', () => {
  const harness = new Harness({ groups: [1] }).warm();
  for (const store of harness.cluster.stores.values()) {
    store.script = () => ({ wait: BatchStatus.overloaded, ms: 10 });
  }
  const begin = harness.time.monoMs();
  const write = harness.write('a', {}, 700);
  while (write.end === 'open') harness.time.runNext();
  expect(harness.time.monoMs() - begin).toBeCloseTo(700, -1);
  expect(write.end).toBe('deadline/not-applied');
  expect(write.failure?.message).toContain('queue is full');
  const left = harness.cluster.writes.map((seen) => seen.timeLeftMs);
  expect(left).toEqual([...left].sort((one, two) => two - one));
});

test('the deadlines of many operations share one timer', () => {
  const harness = new Harness({ groups: [1] }).warm();
  harness.cluster.store('s1').script = () => 'ignore';
  const before = harness.time.waiting;
  const writes = Array.from({ length: 3000 }, (_, at) => harness.write(`key${at}`, {}, 100 + (at % 50)));
  harness.time.advance(20);
  expect(harness.time.waiting - before).toBeLessThan(5);
  harness.time.advance(200);
  expect(writes.every((write) => write.end.startsWith('deadline') && write.settledTimes === 1)).toBe(true);
  expect(harness.core.openOperations).toBe(0);
});

test('expired operations leave the queue even behind one with a later deadline', () => {
  const harness = new Harness({ groups: [1] }).warm();
  for (const store of harness.cluster.stores.values()) store.stop();
  harness.time.advance(10);
  const patient = harness.write('patient', {}, 600_000);
  const others = Array.from({ length: 2_000 }, (_, at) => harness.write(`other ${at}`, {}, 500 + at / 10));
  harness.time.advance(800);
  expect(others.every((write) => write.end.endsWith('/not-applied'))).toBe(true);
  expect(harness.core.openOperations).toBe(1);
  expect(patient.queue?.length).toBe(1);
  expect(others.every((write) => write.queue === undefined)).toBe(true);
  for (const store of harness.cluster.stores.values()) store.start();
  harness.time.advance(5_000);
  expect(patient.end).toBe('ok');
});

test('retries against an overloaded store back off until the retry budget is exhausted', () => {
  const harness = new Harness({ groups: [1], timeoutMs: 600_000 }).warm();
  for (const store of harness.cluster.stores.values()) {
    store.script = () => ({ wait: BatchStatus.overloaded, ms: 0 });
  }
  const write = harness.write('a');
  harness.time.advance(400_000);
  expect(write.end).toBe('overloaded/not-applied');
  expect(write.failure?.message).toContain('retry budget');
  const times = harness.cluster.writes.map((seen) => seen.atMs);
  const last = times.slice(-20);
  expect(((last.at(-1) ?? 0) - (last[0] ?? 0)) / 19).toBeGreaterThan(500);
});

test('an invalid frame closes only its connection, and the write is retried', () => {
  const harness = new Harness({ groups: [1] }).warm();
  const store = harness.cluster.store('s1');
  store.script = (seen) => {
    if (harness.cluster.writes.length > 1) return 'serve';
    for (const end of store.ends) end.send(new Uint8Array([1, 2, 3]));
    return seen.kind === 'write' ? 'ignore' : 'serve';
  };
  const write = harness.append('a', 'x');
  harness.time.advance(1000);
  expect(write.end).toBe('ok');
  expect(harness.duplicates()).toEqual([]);
});

test('close fails each pending operation once and rejects new ones', () => {
  const harness = new Harness({ groups: [1] }).warm();
  harness.cluster.store('s1').script = () => 'ignore';
  const sent = harness.write('a');
  harness.time.advance(5);
  const queued = harness.write('b');
  const scan = harness.cursor();
  scan.fill(() => {});
  harness.core.close();
  const after = harness.write('c');
  expect([sent.end, queued.end, after.end]).toEqual([
    'closed/unknown',
    'closed/not-applied',
    'closed/not-applied',
  ]);
  expect(scan.failure?.code).toBe('closed');
  harness.time.advance(60_000);
  expect(harness.time.waiting).toBe(0);
  expect([sent.settledTimes, queued.settledTimes, after.settledTimes]).toEqual([1, 1, 1]);
});

test('after all addresses change, the client reconnects through a configured endpoint', () => {
  const harness = new Harness({ groups: [1], stores: ['s1'] }).warm();
  const store = harness.cluster.store('s1');
  // The store restarts with a new address and is reachable only through the configured endpoint.
  const config = harness.cluster.config();
  const moved = {
    ...config,
    number: 2,
    stores: config.stores.map((each) => ({ ...each, address: 'new.test:2' })),
  };
  store.pushConfig(moved);
  harness.time.advance(5);
  store.stop();
  harness.time.advance(1000);
  store.start();
  const write = harness.write('a');
  harness.time.advance(5000);
  expect(write.end).toBe('ok');
});

test('a store that has left the cluster is no longer dialled', () => {
  const harness = new Harness({ endpoints: ['s1.test:1'] }).warm();
  const { cluster, network } = harness;
  cluster.store('s3').stop();
  cluster.stores.delete('s3');
  cluster.pushConfig();
  harness.time.advance(5);
  for (const store of cluster.stores.values()) store.stop();
  const before = network.dials.length;
  harness.write('a', {}, 10_000);
  harness.time.advance(10_000);
  expect(new Set(network.dials.slice(before))).toEqual(new Set(['s1.test:1', 's2.test:1']));
});

test('a suspended client reads pending input before it declares a store silent', () => {
  const harness = new Harness({ groups: [1], stores: ['s1'] }).warm();
  const store = harness.cluster.store('s1');
  store.script = () => 'ignore';
  harness.write('a', {}, 60_000);
  harness.time.advance(100);
  const dials = harness.network.dials.length;
  harness.skip(10_000);
  harness.time.advance(200);
  expect(harness.network.dials.length).toBe(dials);
  expect(store.ends.size).toBe(1);
});

test('after losing a proxy, a client dials the advertised address first', () => {
  const harness = new Harness({ endpoints: ['proxy:1'], stores: ['s1'] });
  const store = harness.cluster.store('s1');
  harness.network.peers.set('proxy:1', store);
  harness.warm();
  harness.network.peers.set('proxy:1', 'silent');
  store.stop();
  store.start();
  const write = harness.write('a');
  harness.time.advance(500);
  expect(write.end).toBe('ok');
});
