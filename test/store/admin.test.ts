import { FrameKind } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

function controllerLeader(bench: Bench): BenchStore {
  return bench.leader(0);
}

test('a change sent to any store reaches the controller, and a retry gets the first response', () => {
  const bench = new Bench().bootstrap();
  const replies = bench.stores.map((store) => {
    const slot = bench
      .client(store)
      .admin('join', { requestId: 'same', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
    bench.until(() => slot.value !== undefined);
    return slot.value;
  });
  expect(replies[0]).toMatchObject({ ok: true });
  expect(replies[1]).toEqual(replies[0]);
  expect(replies[2]).toEqual(replies[0]);
});

test('every response reports an unreachable controller', () => {
  const bench = new Bench().bootstrap();
  const alone = bench.stores.find((store) => store !== controllerLeader(bench)) as BenchStore;
  for (const store of bench.stores) if (store !== alone) store.crash();
  bench.run(3_000);
  const client = bench.client(alone);
  const slots = [
    client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1'] }] }),
    client.admin('config', {}),
    client.admin('status', { after: '' }),
  ];
  bench.until(() => slots.every((slot) => slot.value !== undefined), 10_000);
  expect(slots[0]?.value).toMatchObject({ ok: false, code: 'no-leader', retry: 'backoff' });
  expect(slots[1]?.value).toMatchObject({ ok: false, code: 'no-leader' });
  const page = slots[2]?.value as unknown as { result: { problems: { what: string; next: string }[] } };
  const words = page.result.problems.map(({ what }) => what).join('\n');
  expect(words).toContain('the controller group has no leader');
  for (const { next } of page.result.problems) expect(next.length).toBeGreaterThan(10);
});

test('a controller leader that is partitioned during a change reports an unknown outcome', () => {
  const bench = new Bench().bootstrap();
  const leader = controllerLeader(bench);
  const client = bench.client(leader);
  const others = bench.stores.filter((store) => store !== leader);
  bench.hub.policy = {
    route: (from, to) =>
      from.startsWith('client') || to.startsWith('client') ? 0.3 : Number.POSITIVE_INFINITY,
  };
  const slot = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
  bench.until(() => slot.value !== undefined, 20_000);
  expect(slot.value).toMatchObject({ ok: false, code: 'unknown-outcome', retry: 'backoff' });
  bench.hub.policy = { route: () => 0.3 };
  bench.hub.release();
  for (const other of others) expect(other.fatal).toEqual([]);
  const again = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1', 's2', 's3'] }] });
  bench.until(() => again.value !== undefined, 20_000);
});

test('a partitioned controller leader serves past configs but no query that depends on the latest', () => {
  const bench = new Bench().serving();
  const leader = controllerLeader(bench);
  const client = bench.client(leader);
  const ask = (number: number | undefined) => client.admin('config', number === undefined ? {} : { number });
  // Long enough to quiesce, so that the leader does not detect the partition.
  bench.run(30_000);
  const newest = leader.node.config.number;
  bench.hub.policy = {
    route: (from, to) =>
      from.startsWith('client') || to.startsWith('client') ? 0.3 : Number.POSITIVE_INFINITY,
  };
  const list = (limit: number) => client.admin('configs', { from: 0, limit });
  const slots = [ask(undefined), ask(newest + 1), ask(newest), list(newest), list(newest - 1)];
  bench.until(() => slots.every((slot) => slot.value !== undefined), 4_000);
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
  const bench = new Bench().bootstrap();
  const client = bench.client(controllerLeader(bench));
  const replies = [{}, { number: 1_000 }].map((params) => {
    bench.run(30_000);
    const slot = client.admin('config', params);
    bench.until(() => slot.value !== undefined, 100);
    return slot.value;
  });
  expect(replies).toMatchObject([{ ok: true }, { ok: false, code: 'no-such-config', retry: 'never' }]);
});

test('the client gets a response even if a forwarded response cannot be decoded', () => {
  const bench = new Bench().bootstrap();
  const leader = controllerLeader(bench);
  const asked = bench.stores.find((store) => store !== leader) as BenchStore;
  // Put an undecodable payload in a valid frame, as another version might.
  const links = bench.linksOf(leader);
  const send = links.send.bind(links);
  links.send = (to, lane, kind, body, urgency) => {
    if (kind === FrameKind.adminForwardReply) body.fill(0xc1, 8);
    return send(to, lane, kind, body, urgency);
  };
  const client = bench.client(asked);
  const change = client.admin('join', { requestId: 'x', groups: [{ gid: 4, stores: ['s1'] }] });
  const status = client.admin('status', { after: '' });
  bench.until(() => change.value !== undefined && status.value !== undefined, 10_000);
  expect(change.value).toMatchObject({ ok: false, code: 'no-answer', retry: 'backoff' });
  expect(status.value).toMatchObject({ ok: true });
  expect(asked.fatal).toEqual([]);
});

test('a maximum-size request is refused by the leader and by forwarding stores', () => {
  const bench = new Bench().bootstrap();
  for (const store of bench.stores) {
    // With the request and its two fields, this reaches the limit of 4,096 elements per message.
    const gids = Array.from({ length: 4_092 }, (_, at) => at + 1);
    const slot = bench.client(store).admin('leave', { requestId: 'x', gids });
    bench.until(() => slot.value !== undefined);
    expect(slot.value).toMatchObject({ ok: false, code: 'bad-request', retry: 'never' });
  }
});

test('a malformed forwarded request does not stop a store', () => {
  const bench = new Bench().bootstrap();
  const [from, to] = bench.stores as [BenchStore, BenchStore];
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
    bench.ask(from, to, value);
  }
  bench.run(1_000);
  for (const store of bench.stores) {
    expect(store.isRunning).toBe(true);
    expect(store.fatal).toEqual([]);
  }
});

test('a replica that could not be opened is in the status, and the store is not ready', () => {
  const bench = new Bench().serving();
  const faulty = bench.stores.find((store) => store !== bench.leader(1)) as BenchStore;
  const group = faulty.node.host.replica(1)?.group;
  if (group === undefined) throw new Error('no replica');
  faulty.log.corrupt(group);
  faulty.crash();
  faulty.start();
  bench.run(1_000);
  expect(faulty.node.host.replica(1)).toBeUndefined();
  expect(faulty.node.readiness().reasons.join()).toContain('is quarantined');
  const slot = bench.client(faulty).admin('status', { after: '' });
  bench.until(() => slot.value !== undefined);
  const page = slot.value as unknown as { result: { problems: { what: string }[] } };
  expect(page.result.problems.map(({ what }) => what).join('\n')).toMatch(
    /replica of group 1 on s\d stopped/,
  );
});
