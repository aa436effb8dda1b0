import { EventEmitter, on } from 'node:events';
import type { Watch } from '@flotilla/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { WatchedPuts } from './watched-puts.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A store whose puts return the versions 1, 2, … and whose events come from `feed`. */
function setUp() {
  const feed = new EventEmitter();
  const ended: string[] = [];
  let version = 0;
  const watch = vi.fn((): Watch => {
    const events = on(feed, 'event');
    return {
      ready: Promise.resolve(''),
      async *[Symbol.asyncIterator]() {
        for await (const [event] of events) yield event;
      },
    };
  });
  const puts = new WatchedPuts({ put: async () => ({ version: ++version }), watch }, 1_000);
  const put = (name: string): Promise<unknown> => {
    puts.put(Uint8Array.of(0x6b), new Uint8Array()).then(
      () => ended.push(name),
      (error: Error) => ended.push(error.message),
    );
    return vi.advanceTimersByTimeAsync(0);
  };
  const deliver = (key: string, version: number): Promise<unknown> => {
    feed.emit('event', { key, version });
    return vi.advanceTimersByTimeAsync(0);
  };
  return { feed, ended, watch, put, deliver };
}

test('a put completes with its own event, whether that follows or precedes the reply', async () => {
  const { ended, put, deliver } = setUp();
  await put('first');
  await put('second');
  await deliver('other', 9);
  expect(ended).toEqual([]);
  await deliver('k', 1);
  expect(ended).toEqual(['first']);
  await deliver('k', 2);
  await deliver('k', 3);
  await put('third');
  expect([ended, vi.getTimerCount()]).toEqual([['first', 'second', 'third'], 0]);
});

test('if the watch fails, waiting puts time out and the next put starts a new watch', async () => {
  const { feed, ended, watch, put, deliver } = setUp();
  await put('lost');
  feed.emit('error', new Error('expired'));
  await vi.advanceTimersByTimeAsync(1_000);
  await put('next');
  await deliver('k', 2);
  expect(ended).toEqual([expect.stringContaining('did not arrive within 1000 ms'), 'next']);
  expect(watch).toHaveBeenCalledTimes(2);
});
