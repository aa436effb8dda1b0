import { InvariantError, NewerFormatError, utf8Encode, Writer } from '@flotilla/base';
import { entryFormats } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { encodeControllerEntry } from './commands/command.ts';
import { EMPTY_CONFIG } from './controller-group.ts';
import { CONTROLLER_ENTRY_FORMAT, controllerLimits, readControllerEntryHead } from './format.ts';
import { ControllerHarness, joinCommand, storeRecord } from './testing/harness.ts';
import { jsonCodec } from './testing/json-codec.ts';

test('before bootstrap the config number is 0 and other commands get a retryable refusal', () => {
  const harness = new ControllerHarness();
  expect(harness.config).toEqual(EMPTY_CONFIG);
  expect(harness.group.clusterId).toBe('');
  expect(harness.group.configAt(0)).toBeUndefined();
  expect(harness.run({ kind: 'registerStore', ...storeRecord('s1') })).toMatchObject({
    ok: false,
    code: 'not-founded',
    retry: 'backoff',
  });
});

test('every change stores a new config with its cause, author and log time', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.stamp += 50;
  expect(harness.run(joinCommand({ 1: 's1 s2 s3' }), '', 'operator ann')).toMatchObject({
    ok: true,
    configNumber: 2,
    changed: true,
  });
  harness.stamp += 50;
  harness.doneAll();
  harness.reload();

  const history = [1, 2, 3].map((number) => {
    const config = harness.group.configAt(number);
    return [config?.number, config?.cause, config?.author, config?.atMs];
  });
  expect(history).toEqual([
    [1, 'found cluster c1', 'tester', 1_000_000],
    [2, 'join 1', 'operator ann', 1_000_050],
    [3, 'done move 2 of shards 0-3', 'tester', 1_000_100],
  ]);
  expect(harness.group.configAt(4)).toBeUndefined();
  expect(harness.group.configAt(3)).toEqual(harness.config);
});

test('log time never decreases, whatever the entry timestamp', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.stamp -= 500;
  harness.join({ 1: 's1' });
  expect(harness.config.atMs).toBe(1_000_000);
  expect(harness.group.lastStamp).toBe(1_000_000);
  harness.reload();
  expect(harness.group.lastStamp).toBe(1_000_000);
});

test('a retry returns the original response without executing again', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  const first = harness.join({ 1: 's1 s2 s3' }, 'r1');
  harness.doneAll();
  harness.join({ 2: 's1' });
  const config = harness.config;
  expect(harness.join({ 1: 's1 s2 s3' }, 'r1')).toEqual(first);
  expect(first).toMatchObject({ configNumber: 2, changed: true });
  harness.reload();
  expect(harness.join({ 1: 's1 s2 s3' }, 'r1')).toEqual(first);
  expect(harness.config).toEqual(config);
});

test('a delayed duplicate of a refused request is refused again', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  const first = harness.join({ 1: 's4' }, 'r1');
  expect(first).toMatchObject({ ok: false, code: 'unknown-store' });
  harness.ok({ kind: 'registerStore', ...storeRecord('s4') });
  harness.reload();
  expect(harness.join({ 1: 's4' }, 'r1')).toEqual(first);
  expect(harness.config.groups).toEqual([]);
  expect(harness.join({ 1: 's4' }, 'r2')).toMatchObject({ ok: true });
});

test('a request executes when it is retried after a retryable refusal', () => {
  const harness = new ControllerHarness();
  expect(harness.join({ 1: 's1' }, 'r1')).toMatchObject({ code: 'not-founded', retry: 'backoff' });
  harness.bootstrap(4);
  expect(harness.join({ 1: 's1' }, 'r1')).toMatchObject({ ok: true, changed: true });
});

test('a request id that is used for another command is refused', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.join({ 1: 's1' }, 'r1');
  expect(harness.join({ 2: 's1' }, 'r1')).toMatchObject({ ok: false, code: 'request-id-reused' });
  expect(harness.config.groups.map((group) => group.gid)).toEqual([1]);
});

test('exactly the last 1,024 responses are retained', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.join({ 1: 's1' }, 'first');
  for (let at = 1; at < controllerLimits.answersKept; at++) harness.join({ 1: 's1' }, `filler ${at}`);
  harness.reload();
  expect(harness.join({ 1: 's1' }, 'first')).toMatchObject({ ok: true, changed: true });
  harness.join({ 1: 's1' }, 'one more');
  const rows = harness.state().length;
  expect(harness.join({ 1: 's1' }, 'first')).toMatchObject({ ok: true, changed: false });
  expect(harness.state().length).toBe(rows);
});

test('the response to a request without an ID is not stored', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  const before = harness.state().length;
  harness.run({ kind: 'done', moves: [] });
  harness.run(joinCommand({ 1: 'nobody' }));
  expect(harness.state().length).toBe(before);
});

test('malformed entries are refused and leave the config unchanged', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  const config = harness.config;
  const bodies: unknown[] = [
    null,
    [],
    'text',
    {},
    { request: 1, author: 'a', command: {} },
    { request: '', author: 'a' },
    { request: '', author: 'a', command: { kind: 'explode' } },
    { request: '', author: 'a', command: { kind: 'join', groups: [{ gid: 0, stores: ['s1'] }] } },
    { request: '', author: 'a', command: { kind: 'join', groups: [{ gid: 1.5, stores: ['s1'] }] } },
    { request: '', author: 'a', command: { kind: 'join', groups: [{ gid: 1, stores: ['s 1'] }] } },
    { request: '', author: 'a', command: { kind: 'join', groups: { length: 1 } } },
    { request: '', author: 'a', command: { kind: 'done', moves: { $bytes: 'aabb' } } },
    { request: '', author: 'a', command: { kind: 'done', moves: [{ shard: 1, moveId: 1 }] } },
    { request: '', author: 'a', command: { kind: 'cancelled', moves: [] } },
    { request: '', author: 'a', command: { kind: 'tooLate' } },
    { request: '', author: 'a', command: { kind: 'leave', gids: [0] } },
    { request: '', author: 'a', command: { kind: 'leave', gids: 1 } },
    { request: '', author: 'a', command: { kind: 'move', shard: 0 } },
    { request: '', author: 'a', command: { kind: 'rebalance', loads: [] } },
    { request: '', author: 'a', command: { kind: 'rebalance', loads: { $bytes: 'aabb' } } },
    { request: '', author: 'a', command: { kind: 'cancel', shard: 0 } },
    { request: '', author: 'a', command: { kind: 'pause', moveId: 2, shard: -1 } },
    { request: '', author: 'a', command: { kind: 'resume', moveId: '2' } },
    { request: '', author: 'a', command: { kind: 'policy', auto: 'yes' } },
    { request: 'x'.repeat(193), author: 'a', command: { kind: 'done', moves: { $bytes: '' } } },
    { request: '', author: 'a'.repeat(257), command: { kind: 'done', moves: { $bytes: '' } } },
  ];
  for (const body of bodies) {
    const out = new Writer();
    out.u8(CONTROLLER_ENTRY_FORMAT);
    out.u53(harness.stamp);
    out.raw(utf8Encode(JSON.stringify(body)));
    expect(harness.apply(out.finish())).toMatchObject({ ok: false, code: 'bad-request', retry: 'never' });
  }
  for (const entry of [
    new Uint8Array(0),
    new Uint8Array(8).fill(1),
    Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 0, 7),
  ]) {
    expect(harness.apply(entry)).toMatchObject({ ok: false, code: 'bad-request' });
  }
  expect(harness.config).toBe(config);
});

test('a string that would not round-trip through storage is refused', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  const half = String.fromCharCode(0xd800);
  const zone = { ...storeRecord('s9'), zone: half };
  expect(harness.run({ kind: 'registerStore', ...zone })).toMatchObject({ ok: false, code: 'bad-request' });
  expect(harness.run(joinCommand({ 1: 's1' }), half)).toMatchObject({ ok: false, code: 'bad-request' });
  expect(harness.run(joinCommand({ 1: 's1' }), '', half)).toMatchObject({ ok: false, code: 'bad-request' });
});

test('an entry of an unknown format stops the replica instead of being skipped', () => {
  const harness = new ControllerHarness();
  const entry = encodeControllerEntry(jsonCodec, { kind: 'done', moves: [] }, '', 'a');
  entry[0] = entryFormats.max + 1;
  expect(() => harness.apply(entry)).toThrow(
    expect.objectContaining({ code: 'FLOTILLA_DECODE', cause: expect.any(NewerFormatError) }),
  );
});

test('applying the same index twice violates an invariant', () => {
  const harness = new ControllerHarness();
  harness.bootstrap(4);
  harness.reload();
  harness.index--;
  expect(() => harness.join({ 1: 's1' })).toThrow(InvariantError);
});

test('the leader sets the timestamp of an entry in place', () => {
  const harness = new ControllerHarness();
  harness.stamp = 2 ** 40 + 3;
  harness.bootstrap(1);
  expect(harness.config.atMs).toBe(2 ** 40 + 3);
  const entry = encodeControllerEntry(jsonCodec, { kind: 'done', moves: [] }, '', 'a');
  expect(readControllerEntryHead(entry).stamp).toBe(0);
});
