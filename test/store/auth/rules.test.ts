import { EMPTY_BYTES, utf8Encode } from '@flotilla/base';
import {
  type Attempt,
  adminMethods,
  adminSpecs,
  BatchStatus,
  CheckKind,
  type Command,
  emptyRead,
  encodeFilter,
  FilterKind,
  FrameKind,
  isKeyRead,
  Op,
  type Part,
  ReadKind,
  RestoreStep,
  Status,
  TransactionFailure,
  transactionFields,
  writePoll,
  writeRead,
  writeReadHead,
} from '@flotilla/wire';
import { beforeAll, describe, expect, test } from 'vitest';
import { commandRules, frameRules, readRules } from '../../../packages/store/src/auth/rules.ts';
import { credentialOf, rawClientOf, secure } from '../../support/store/auth.ts';
import { ClusterFixture } from '../../support/store/cluster.ts';
import type { RawClient } from '../../support/store/raw-client.ts';

// Generated from the protocol's tables: alice, who is limited to `a/`, tries every operation on the keys of bob.

let cluster: ClusterFixture;
let alice: RawClient;

beforeAll(async () => {
  cluster = ClusterFixture.start({ shardCount: 1, groups: [['s1', 's2', 's3']] });
  await cluster.drive(async () => void (await secure(cluster)));
  alice = rawClientOf(cluster, 'alice');
});

const key = utf8Encode('b/key');
const writing = (name: Uint8Array): Part => ({
  shard: 0,
  checks: [],
  writes: [{ key: name, value: name, ttl: 0 }],
});
const reading: Part = { shard: 0, checks: [{ kind: CheckKind.version, key, version: 0 }], writes: [] };
const attemptOf = ({ session }: RawClient): Attempt => ({ session, floor: 1, seq: 1 });
const prepare = (attempt: Attempt, part: Part) =>
  transactionFields(0, { op: Op.prepare, attempt, priority: 1, home: 0, patienceMs: 5_000, part });
const commit = (attempt: Attempt, ...parts: Part[]) =>
  transactionFields(0, { op: Op.commit, attempt, priority: 1, participants: [], parts });
const lastIndex = (): number | undefined => cluster.leader(1).node.host.replica(1)?.applied.index;

function samples(attempt: Attempt): { readonly [O in Op]: readonly Partial<Command>[] } {
  const own = utf8Encode('a/');
  const range: Part = {
    ...reading,
    checks: [{ kind: CheckKind.range, key: own, to: EMPTY_BYTES, count: 0, version: 0 }],
  };
  const parts = [writing(key), reading, range];
  const feeds = [
    { value: encodeFilter({ kind: FilterKind.key, key }) },
    { key: own, value: encodeFilter({ kind: FilterKind.prefix, key: EMPTY_BYTES }) },
  ];
  return {
    [Op.put]: [{ key }],
    [Op.delete]: [{ key }],
    [Op.expire]: [{ key }],
    [Op.append]: [{ key }],
    [Op.increment]: [{ key, value: utf8Encode('1') }],
    [Op.acquire]: [{ key }],
    [Op.leaveQueue]: [{ key }],
    [Op.release]: [{ key }],
    [Op.deleteRange]: [{}, { key: own }, { key: own, value: utf8Encode('c') }],
    [Op.prepare]: parts.map((part) => prepare(attempt, part)),
    [Op.commit]: parts.map((part) => commit(attempt, writing(own), part)),
    [Op.reserve]: parts.map((part) => transactionFields(0, { op: Op.reserve, priority: 1, part })),
    // It names no key; see the tests of sessions.
    [Op.resolve]: [],
    [Op.settle]: [transactionFields(0, { op: Op.settle, attempt })],
    [Op.dropDecision]: [transactionFields(0, { op: Op.dropDecision, attempt })],
    [Op.openFeed]: feeds,
    [Op.renewFeed]: feeds,
    [Op.closeSession]: [{ value: rawClientOf(cluster, 'bob').session }, { value: EMPTY_BYTES }],
    [Op.restore]: [{ key: own, value: Uint8Array.of(RestoreStep.inspect) }],
  };
}

test.each(Object.entries(Op))('command %s has a rule, and a denied one is not logged', (_, op) => {
  expect(commandRules[op]).toBeDefined();
  const before = lastIndex();
  for (const sample of samples(attemptOf(alice))[op])
    expect(alice.command({ ...sample, op })?.status).toBe(Status.denied);
  expect(lastIndex()).toBe(before);
});

test('an unknown or malformed command is not logged', () => {
  const before = lastIndex();
  expect(alice.command({ op: 99 as Op })?.status).toBe(Status.denied);
  expect(alice.command({ op: Op.commit, value: key })).toBeUndefined();
  expect(lastIndex()).toBe(before);
});

const mappingOf = (guard: string, recordPrefix: string) => ({
  guard: utf8Encode(guard),
  recordPrefix: utf8Encode(recordPrefix),
});

test.each(Object.entries(ReadKind))('read %s has a rule', (_, kind) => {
  expect(readRules[kind]).toBeDefined();
  const request = 100 + kind;
  alice.frame(FrameKind.read, (out) => {
    writeReadHead(out, { request, gid: 1, level: 0, maxAgeMs: 0, timeLeftMs: 5_000, count: 2 });
    for (const from of ['b/', 'a/'])
      writeRead(out, {
        ...emptyRead(),
        kind,
        epoch: 1,
        key: utf8Encode(from),
        hasEnd: true,
        to: utf8Encode(`${from}z`),
        limit: 1,
        mapping: kind === ReadKind.scanMapped ? mappingOf('a/', 'a/') : undefined,
      });
  });
  const statuses = alice.results(request).map(({ status }) => status);
  const ofPage = kind === ReadKind.scanMapped ? Status.mappedPage : Status.page;
  const ofRange = kind === ReadKind.count ? Status.counted : ofPage;
  expect(statuses).toEqual([Status.denied, isKeyRead(kind) ? Status.absent : ofRange]);
});

test('a mapped scan needs the right to its guard, and is declined without that to all records', () => {
  const request = 199;
  const range = { key: utf8Encode('a/'), hasEnd: true, to: utf8Encode('a/z'), limit: 1 };
  const mappings = [mappingOf('b/', 'a/'), mappingOf('a/', 'b/'), mappingOf('a/', 'a'), mappingOf('a/', '')];
  alice.frame(FrameKind.read, (out) => {
    writeReadHead(out, { request, gid: 1, level: 0, maxAgeMs: 0, timeLeftMs: 5_000, count: mappings.length });
    for (const mapping of mappings)
      writeRead(out, { ...emptyRead(), kind: ReadKind.scanMapped, epoch: 1, ...range, mapping });
  });
  const statuses = alice.results(request).map(({ status }) => status);
  expect(statuses).toEqual([Status.denied, Status.notMerged, Status.notMerged, Status.notMerged]);
});

test('the validation of a range needs the right to read it', () => {
  const request = 200;
  const validation = { stamp: { index: 0, expiresAt: 0 }, attempt: attemptOf(alice) };
  const read = {
    ...emptyRead(),
    kind: ReadKind.scan,
    epoch: 1,
    hasEnd: true,
    otherShards: EMPTY_BYTES,
    validation,
  };
  alice.frame(FrameKind.read, (out) => {
    writeReadHead(out, { request, gid: 1, level: 0, maxAgeMs: 0, timeLeftMs: 5_000, count: 2 });
    for (const from of ['b/', 'a/'])
      writeRead(out, { ...read, key: utf8Encode(from), to: utf8Encode(`${from}z`) });
  });
  expect(alice.results(request).map(({ status }) => status)).toEqual([Status.denied, Status.notMerged]);
});

test('only three admin methods need no role', () => {
  expect(adminMethods.filter((method) => adminSpecs[method].access === 'user').sort()).toEqual([
    'config',
    'listQueues',
    'whoami',
  ]);
});

test('a frame without a rule gets no answer, and polls and backups are denied', () => {
  const client = rawClientOf(cluster, 'alice');
  for (const kind of Object.values(FrameKind))
    if (frameRules[kind] === undefined) client.frame(kind, (out) => out.u53(0));
  cluster.run(100);
  expect(client.frames.map(({ kind }) => kind)).toEqual([FrameKind.welcome]);
  const positions = [{ shard: 0, epoch: 1, depth: 0, revision: 0 }];
  const filter = { kind: FilterKind.key, key };
  client.frame(FrameKind.poll, (out) =>
    writePoll(out, { request: 1, gid: 1, mayWait: true, bytesMax: 1_000, filter, positions }),
  );
  client.frame(FrameKind.backup, (out) => out.u32(2));
  client.frame(FrameKind.journal, (out) => out.u32(3));
  cluster.run(100);
  expect([...client.batches.values()].map(({ status }) => status)).toEqual([
    BatchStatus.denied,
    BatchStatus.denied,
    BatchStatus.denied,
  ]);
});

test('no config contains the hash of a token', async () => {
  const client = rawClientOf(cluster, 'root');
  const { id: hash } = credentialOf('bob');
  await cluster.drive(
    async () => void (await (await cluster.connect(credentialOf('root'))).admin.auth.addUser('carol')),
  );
  const replies = [
    client.admin('config', {}),
    client.admin('config', { number: cluster.config.number - 1 }),
    client.admin('configs', { from: 0, limit: 100 }),
    client.admin('status', { after: '' }),
  ];
  cluster.until(() => replies.every(({ value }) => value?.ok === true));
  const received = (): boolean => client.frames.some(({ body }) => Buffer.from(body).includes(hash));
  expect(client.frames.map(({ kind }) => kind)).toContain(FrameKind.configDelta);
  expect(received()).toBe(false);
  client.admin('authPolicy', {});
  cluster.run(100);
  expect(received()).toBe(true);
});

describe("another user's session ID", () => {
  test('neither yields nor discards its stored results', () => {
    const bob = rawClientOf(cluster, 'bob');
    const increment = (name: string) => ({
      op: Op.increment,
      key: utf8Encode(name),
      value: utf8Encode('42'),
    });
    const first = bob.command(increment('b/count'));
    expect(first?.status).toBe(Status.ok);
    for (const floor of [1, 100])
      expect(alice.command(increment('a/count'), bob.session, floor)).toEqual({
        status: Status.sessionExpired,
      });
    expect(bob.command(increment('b/count'))).toEqual(first);
  });

  test('cannot abort, commit or replace its transaction', () => {
    const bob = rawClientOf(cluster, 'bob');
    const attempt = attemptOf(bob);
    const resolve = (commits: boolean) => transactionFields(0, { op: Op.resolve, attempt, commits });
    const status = () => bob.results(bob.get('b/key', 1))[0]?.status;
    expect(bob.command(prepare(attempt, writing(key)))?.status).toBe(Status.ok);
    const own = writing(utf8Encode('a/key'));
    for (const command of [resolve(false), resolve(true), commit(attempt, own), prepare(attempt, own)])
      expect(alice.command(command)).toMatchObject({ reason: TransactionFailure.sessionExpired });
    expect(status()).toBe(Status.notReady);
    expect(bob.command(resolve(true))?.status).toBe(Status.refused);
    expect(bob.command(resolve(false))?.status).toBe(Status.ok);
    expect(status()).toBe(Status.absent);
  });
});
