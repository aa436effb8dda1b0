import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ArrivingRequests, type Sender } from './arriving-requests.ts';

const MIB = 2 ** 20;

class FakeSender implements Sender {
  state = 'reading';
  pause(): void {
    this.state = 'paused';
  }
  resume(): void {
    this.state = 'reading';
  }
  disconnect(): void {
    this.state = 'gone';
  }
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** One sender at a time has a turn. */
function scene(...mebibytes: number[]) {
  const arriving = new ArrivingRequests(12 * MIB);
  const senders: FakeSender[] = [];
  const add = (size: number): void => {
    const sender = new FakeSender();
    senders.push(sender);
    arriving.hold(sender, size * MIB);
  };
  for (const size of mebibytes) add(size);
  return { arriving, senders, add, states: () => senders.map(({ state }) => state).join(' ') };
}

test('above half of the limit, the senders of large requests take turns', () => {
  const { arriving, senders, states } = scene(3, 3, 1, 1, 1, 1 / 32);
  expect(states()).toBe('reading reading reading paused paused reading');
  arriving.release(senders[2] as Sender);
  expect(states()).toBe('reading reading reading reading paused reading');
  arriving.hold(senders[3] as Sender, 1.5 * MIB);
  vi.advanceTimersByTime(499);
  expect(states()).toBe('reading reading reading reading paused reading');
  vi.advanceTimersByTime(1);
  arriving.hold(senders[3] as Sender, 2 * MIB);
  expect(states()).toBe('reading reading reading paused reading reading');
  for (const sender of senders) arriving.release(sender);
  expect([arriving.bytes, vi.getTimerCount()]).toEqual([0, 0]);
});

test('above the limit, a stalled sender is disconnected, or else the last that waits', () => {
  const { arriving, add, states } = scene(5, 5, 1, 1);
  expect(states()).toBe('reading reading paused gone');
  vi.advanceTimersByTime(1_001);
  add(2);
  expect([states(), arriving.bytes]).toEqual(['gone reading reading gone reading', 8 * MIB]);
});
