import { VirtualTime } from '@flotilla/base';
import type { StateStore } from '@flotilla/ports';
import {
  type LogStoreHarness,
  logStoreContract,
  type StateStoreHarness,
  stateStoreContract,
} from '@flotilla/ports/contract';
import { MemoryLogStore } from './log-store.ts';
import { MemoryStateStore } from './state-store.ts';
import { MemoryTableStore } from './table-store.ts';

function logHarness(delayMs: () => number): Promise<LogStoreHarness> {
  const timers = new VirtualTime();
  let store = new MemoryLogStore({ timers, delayMs });
  return Promise.resolve({
    get store() {
      return store;
    },
    advance: () => Promise.resolve(timers.advance(1)),
    reopen: async () => {
      store = store.crash();
    },
    close: () => Promise.resolve(),
  });
}

function stateHarness(
  delayMs: () => number,
  open: (disk: MemoryStateStore, timers: VirtualTime) => StateStore = (disk) => disk,
): Promise<StateStoreHarness> {
  const timers = new VirtualTime();
  let disk = new MemoryStateStore({ timers, delayMs });
  let store = open(disk, timers);
  return Promise.resolve({
    get store() {
      return store;
    },
    advance: () => Promise.resolve(timers.advance(1)),
    reopen: async () => {
      // Memtables lose their pending commits in a crash.
      if (store !== disk) timers.advance(50);
      disk = disk.crash();
      store = open(disk, timers);
    },
    close: () => Promise.resolve(),
  });
}

logStoreContract('memory, without a delay', () => logHarness(() => 0));
logStoreContract('memory, with a delay', () => logHarness(() => 3));
stateStoreContract('memory, without a delay', () => stateHarness(() => 0));
stateStoreContract('memory, with a delay', () => stateHarness(() => 3));
stateStoreContract('memory, under memtables', () =>
  stateHarness(
    () => 3,
    (disk, timers) => new MemoryTableStore(disk, timers, 5),
  ),
);
