import { expect, onTestFinished, test, vi } from 'vitest';
import { MessageSlots } from './message-slots.ts';

test('slots pass on in order, after a release or a second, and not to a request that has ended', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const slots = new MessageSlots(1);
  const granted: string[] = [];
  const sender = (name: string) => () => void granted.push(name);
  const [a, b, c, d] = [sender('a'), sender('b'), sender('c'), sender('d')];
  expect([a, b, c, d].map((each) => slots.request(each))).toEqual([true, false, false, false]);
  slots.release(b);
  expect(granted).toEqual([]);
  slots.release(a);
  vi.advanceTimersByTime(999);
  expect(granted).toEqual(['c']);
  vi.advanceTimersByTime(1);
  expect(granted).toEqual(['c', 'd']);
  slots.release(c);
  expect(slots.request(a)).toBe(false);
});
