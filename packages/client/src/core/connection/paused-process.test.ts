import { expect, test, vi } from 'vitest';
import { Harness } from '../../testing/harness.ts';
import { Channel } from './channel.ts';

const pauses = {
  'a frozen process': (harness: Harness) => harness.skip(20_000),
  'a suspended machine': ({ core, time }: Harness) => {
    core.ports.clock.wallMs = () => time.wallMs() + 20_000;
  },
};

test.each(Object.entries(pauses))('%s replaces a dead connection promptly', (_, pause) => {
  using received = vi.spyOn(Channel.prototype, 'onMessage');
  const harness = new Harness({ stores: ['s1'] }).warm();
  for (const channel of received.mock.contexts as Channel[]) channel.onMessage = () => {};
  pause(harness);
  const write = harness.append('k', 'x');
  harness.time.advance(1_100);
  expect(write.end).toBe('ok');
  expect(harness.duplicates()).toEqual([]);
});

test.each(Object.entries(pauses))('%s keeps a connection that answers', (_, pause) => {
  const harness = new Harness({ stores: ['s1'] }).warm();
  pause(harness);
  harness.time.advance(5_000);
  expect(harness.events.filter(({ event }) => event === 'disconnected')).toEqual([]);
});
