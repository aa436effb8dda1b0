import { Writer } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { PlainControlCodec } from '@flotilla/transport';
import { FrameKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { StoreFixture } from '../../support/store/store.ts';

function controllerLeader(cluster: ClusterFixture): StoreFixture {
  return cluster.leader(0);
}

test('a change sent to any store reaches the controller, and a retry gets the first response', () => {
  const cluster = new ClusterFixture().bootstrap();
  const replies = cluster.stores.map((store) => {
    const slot = cluster
      .client(store)
      .admin('join', { requestId: 'same', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
    cluster.until(() => slot.value !== undefined);
    return slot.value;
  });
  expect(replies[0]).toMatchObject({ ok: true });
  expect(replies[1]).toEqual(replies[0]);
  expect(replies[2]).toEqual(replies[0]);
});

test('every response reports an unreachable controller', () => {
  const cluster = new ClusterFixture().bootstrap();
  const alone = cluster.stores.find((store) => store !== controllerLeader(cluster)) as StoreFixture;
  for (const store of cluster.stores) if (store !== alone) store.crash();
  cluster.run(3_000);
  const client = cluster.client(alone);
  const slots = [
    client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1'] }] }),
    client.admin('config', {}),
    client.admin('status', { after: '' }),
  ];
  cluster.until(() => slots.every((slot) => slot.value !== undefined), 10_000);
  expect(slots[0]?.value).toMatchObject({ ok: false, code: 'no-leader', retry: 'backoff' });
  expect(slots[1]?.value).toMatchObject({ ok: false, code: 'no-leader' });
  const page = slots[2]?.value as unknown as { result: { problems: { what: string; next: string }[] } };
  const words = page.result.problems.map(({ what }) => what).join('\n');
  expect(words).toContain('the controller group has no leader');
  for (const { next } of page.result.problems) expect(next.length).toBeGreaterThan(10);
});

test('a controller leader that is partitioned during a change reports an unknown outcome', () => {
  const cluster = new ClusterFixture().bootstrap();
  const leader = controllerLeader(cluster);
  const client = cluster.client(leader);
  const others = cluster.stores.filter((store) => store !== leader);
  cluster.hub.policy = {
    route: (from, to) =>
      from.startsWith('client') || to.startsWith('client') ? 0.3 : Number.POSITIVE_INFINITY,
  };
  const slot = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
  cluster.until(() => slot.value !== undefined, 20_000);
  expect(slot.value).toMatchObject({ ok: false, code: 'unknown-outcome', retry: 'backoff' });
  cluster.hub.policy = { route: () => 0.3 };
  cluster.hub.release();
  for (const other of others) expect(other.fatal).toEqual([]);
  const again = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
  cluster.until(() => again.value !== undefined, 20_000);
});

test('a partitioned controller leader serves past configs but no query that depends on the latest', () => {
  const cluster = new ClusterFixture().serving();
  const leader = controllerLeader(cluster);
  const client = cluster.client(leader);
  const ask = (number: number | undefined) => client.admin('config', number === undefined ? {} : { number });
  // Long enough to quiesce, so that the leader does not detect the partition.
  cluster.run(30_000);
  const newest = leader.node.config.number;
  cluster.hub.policy = {
    route: (from, to) =>
      from.startsWith('client') || to.startsWith('client') ? 0.3 : Number.POSITIVE_INFINITY,
  };
  const list = (limit: number) => client.admin('configs', { from: 0, limit });
  const slots = [ask(undefined), ask(newest + 1), ask(newest), list(newest), list(newest - 1)];
  cluster.until(() => slots.every((slot) => slot.value !== undefined), 4_000);
  const again = { ok: false, code: 'no-leader', retry: 'backoff' };
  expect(slots.map((slot) => slot.value)).toMatchObject([
    again,
    again,
    { ok: true },
    again,
    { ok: true, result: { more: true } },
  ]);
});

test('a quiesced controller serves queries for the latest or a missing config on the first attempt', () => {
  const cluster = new ClusterFixture().bootstrap();
  const client = cluster.client(controllerLeader(cluster));
  const replies = [{}, { number: 1_000 }].map((params) => {
    cluster.run(30_000);
    const slot = client.admin('config', params);
    cluster.until(() => slot.value !== undefined, 100);
    return slot.value;
  });
  expect(replies).toMatchObject([{ ok: true }, { ok: false, code: 'no-such-config', retry: 'never' }]);
});

test('the client gets a response even if a forwarded response cannot be decoded', () => {
  const cluster = new ClusterFixture().bootstrap();
  const leader = controllerLeader(cluster);
  const asked = cluster.stores.find((store) => store !== leader) as StoreFixture;
  // Put an undecodable payload in a valid frame, as another version might.
  const links = leader.links;
  const send = links.send.bind(links);
  links.send = (to, lane, kind, body, urgency) => {
    if (kind === FrameKind.adminForwardReply) body.fill(0xc1, 8);
    return send(to, lane, kind, body, urgency);
  };
  const client = cluster.client(asked);
  const change = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1'] }] });
  const status = client.admin('status', { after: '' });
  cluster.until(() => change.value !== undefined && status.value !== undefined, 10_000);
  expect(change.value).toMatchObject({ ok: false, code: 'no-answer', retry: 'backoff' });
  expect(status.value).toMatchObject({ ok: true });
  expect(asked.fatal).toEqual([]);
});

test('a maximum-size request is refused by the leader and by forwarding stores', () => {
  const cluster = new ClusterFixture().bootstrap();
  for (const store of cluster.stores) {
    // With the request and its two fields, this reaches the limit of 4,096 elements per message.
    const gids = Array.from({ length: 4_092 }, (_, at) => at + 1);
    const slot = cluster.client(store).admin('leave', { requestId: 'x', gids });
    cluster.until(() => slot.value !== undefined);
    expect(slot.value).toMatchObject({ ok: false, code: 'bad-request', retry: 'never' });
  }
});

test('an unknown method is refused with its own code', () => {
  const cluster = new ClusterFixture().bootstrap();
  const slot = cluster.client(cluster.stores[0] as StoreFixture).admin('fly', {});
  cluster.until(() => slot.value !== undefined);
  expect(slot.value).toMatchObject({ ok: false, code: 'unknown-method', retry: 'never' });
});

test('a malformed forwarded request does not stop a store', () => {
  const cluster = new ClusterFixture().bootstrap();
  const [from, to] = cluster.stores as [StoreFixture, StoreFixture];
  for (const value of [
    undefined,
    null,
    true,
    7,
    'text',
    [],
    {},
    { internal: 'command' },
    { internal: 'x' },
  ]) {
    const out = new Writer(64);
    out.u53(1_000_000);
    out.u8(1);
    out.raw(new PlainControlCodec().encode(value));
    from.links.send(to.id, Lane.consensus, FrameKind.adminForward, out.take(), 'normal');
  }
  cluster.run(1_000);
  for (const store of cluster.stores) {
    expect(store.isRunning).toBe(true);
    expect(store.fatal).toEqual([]);
  }
});

test('a replica that could not be opened is in the status, and the store is not ready', () => {
  const cluster = new ClusterFixture().serving();
  const faulty = cluster.stores.find((store) => store !== cluster.leader(1)) as StoreFixture;
  const group = faulty.node.host.replica(1)?.group;
  if (group === undefined) throw new Error('no replica');
  faulty.log.corrupt(group);
  faulty.crash();
  faulty.start();
  cluster.run(1_000);
  expect(faulty.node.host.replica(1)).toBeUndefined();
  expect(faulty.node.readiness().reasons.join()).toContain('is quarantined');
  const slot = cluster.client(faulty).admin('status', { after: '' });
  cluster.until(() => slot.value !== undefined);
  const page = slot.value as unknown as { result: { problems: { what: string }[] } };
  expect(page.result.problems.map(({ what }) => what).join('\n')).toMatch(
    /replica of group 1 on s\d stopped/,
  );
});
