import { CorruptionError } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import { type ClusterConfig, defaultPolicy, newGroupRecord } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { ConfigHolder } from './holder.ts';

function configOf(number: number): ClusterConfig {
  const controller = newGroupRecord(0, 1, []);
  const rest = { shards: [], groups: [], stores: [], policy: defaultPolicy, format: 1 };
  return { number, cause: 'test', author: 'test', atMs: 0, controller, ...rest };
}

/** A state store that records its calls. */
function recordingStore(): { store: StateStore; calls: string[]; ended: ((failure?: Error) => void)[] } {
  const calls: string[] = [];
  const ended: ((failure?: Error) => void)[] = [];
  const store = {
    put: () => void calls.push('put'),
    commit: (done: (failure?: Error) => void) => {
      calls.push('commit');
      ended.push(done);
    },
  };
  return { store: store as unknown as StateStore, calls, ended };
}

test('a new config is committed even on an idle store', () => {
  const { store, calls } = recordingStore();
  const holder = new ConfigHolder(store, () => {});
  const notified: number[] = [];
  holder.onChange(({ config }) => notified.push(config.number));
  holder.offer(configOf(3));
  holder.offer(configOf(2));
  expect(calls).toEqual(['put', 'commit']);
  expect(notified).toEqual([3]);
});

test('a config that cannot be stored ends the process', () => {
  const { store, ended } = recordingStore();
  const failures: string[] = [];
  const holder = new ConfigHolder(store, (cause) => failures.push(cause.message));
  holder.offer(configOf(1));
  ended[0]?.();
  expect(failures).toEqual([]);
  ended[0]?.(new Error('no space'));
  expect(failures).toEqual(['no space']);
});

test('a corrupt stored config stops the start with advice', () => {
  const { store } = recordingStore();
  store.get = () => {
    throw new CorruptionError('injected corruption');
  };
  expect(() => new ConfigHolder(store, () => {}).load()).toThrow(
    /Check the disk.*has a quorum.*move the directory away/,
  );
});
