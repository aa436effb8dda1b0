import { Prng, VirtualTime } from '@flotilla/base';
import type { PeerLinks } from '@flotilla/ports';
import { limits } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { type ForwardedRequest, Forwarding, type ForwardOutcome } from './forwarding.ts';

const REQUEST = Uint8Array.of(1);
const RESPONSE = Uint8Array.of(2);

/** Store `s1` sends requests to `s2`. The test controls frame delivery and time. */
function setup() {
  const timers = new VirtualTime();
  const frames: { to: string; kind: number; body: Uint8Array }[] = [];
  const send: PeerLinks['send'] = (to, _lane, kind, body) => frames.push({ to, kind, body }) > 0;
  const asked: (ForwardedRequest & { answer: (reply: Uint8Array) => void })[] = [];
  const outcomes: ForwardOutcome[] = [];
  const make = (storeId: string): Forwarding =>
    new Forwarding({ storeId, links: { send } as PeerLinks, timers }, new Prng(1), (request, answer) =>
      asked.push({ ...request, answer }),
    );
  const [s1, s2] = [make('s1'), make('s2')];
  return {
    asked,
    outcomes,
    request: (hops = 0, question = REQUEST) =>
      s1.request('s2', question, { hops, timeoutMs: 2_500 }, (it) => outcomes.push(it)),
    lose: () => frames.splice(0).length,
    deliver(from = 's1'): void {
      for (const { to, kind, body } of frames.splice(0)) {
        if (to === 's2') s2.onFrame(from, kind, body);
        else s1.onFrame('s2', kind, body);
      }
    },
    advance: (ms: number) => timers.advance(ms),
  };
}

test('a lost request or response is retransmitted after a second and executed once', () => {
  const { request, lose, deliver, advance, asked, outcomes } = setup();
  request();
  expect(lose()).toBe(1);
  advance(1_000);
  deliver();
  asked[0]?.answer(RESPONSE);
  expect(lose()).toBe(1);
  advance(1_000);
  deliver();
  expect(asked).toHaveLength(1);
  deliver();
  advance(5_000);
  expect(outcomes).toEqual([{ kind: 'answer', payload: RESPONSE }]);
  expect(lose()).toBe(0);
});

test('a request in progress is not executed again, and times out', () => {
  const { request, deliver, advance, asked, outcomes } = setup();
  request();
  advance(2_499);
  deliver();
  expect(asked).toMatchObject([{ payload: REQUEST, hops: 1 }]);
  expect(outcomes).toEqual([]);
  advance(1);
  expect(outcomes).toEqual([{ kind: 'no-answer' }]);
});

test('caches the last 1,024 responses of up to 8 KiB and never re-executes other requests', () => {
  const { request, lose, deliver, advance, asked } = setup();
  for (let count = 0; count < 1_030; count++) request();
  deliver();
  for (const each of asked) each.answer(new Uint8Array(each === asked.at(-1) ? 8_193 : 8_192));
  lose();
  advance(1_000);
  deliver();
  expect(asked).toHaveLength(1_030);
  expect(lose()).toBe(1_023);
});

test.each([
  [limits.storesMax - 1, 0],
  [limits.storesMax, 1],
])('tracks evicted requests for at most the maximum number of stores: %i other stores', (others, again) => {
  const { request, deliver, advance, asked } = setup();
  request();
  deliver();
  // Only the first request is old enough to be retransmitted.
  advance(500);
  for (let other = 0; other < others + 1_024; other++) {
    request();
    deliver(`other${other}`);
  }
  const before = asked.length;
  advance(500);
  deliver();
  expect(asked.length - before).toBe(again);
});

test('a request takes at most three hops', () => {
  const { request, lose, outcomes } = setup();
  request(2);
  request(3);
  expect(lose()).toBe(1);
  expect(outcomes).toEqual([{ kind: 'not-sent' }]);
});

test('at most 4,096 requests are pending', () => {
  const { request, lose, outcomes } = setup();
  for (let count = 0; count <= 4_096; count++) request();
  expect(lose()).toBe(4_096);
  expect(outcomes).toEqual([{ kind: 'not-sent' }]);
});

test('pending requests hold at most 32 MiB and release it when they end', () => {
  const { request, lose, advance, outcomes } = setup();
  const large = new Uint8Array(1_048_576);
  for (let count = 0; count <= 32; count++) request(0, large);
  expect(outcomes).toEqual([{ kind: 'not-sent' }]);
  advance(2_500);
  lose();
  request(0, large);
  expect(lose()).toBe(1);
});
