import { type StateStoreHarness, stateStoreContract } from '@flotilla/ports/contract';
import { openState, pause, temporaryDirectory } from './test-harness.ts';

async function stateHarness(paceMs: number): Promise<StateStoreHarness> {
  const directory = temporaryDirectory();
  let store = openState(directory.path, paceMs);
  return {
    get store() {
      return store;
    },
    advance: () => pause(),
    reopen: async () => {
      await store.close();
      store = openState(directory.path, paceMs);
    },
    close: async () => {
      await store.close();
      directory.remove();
    },
  };
}

stateStoreContract('LMDB', () => stateHarness(0));
stateStoreContract('LMDB with paced transactions', () => stateHarness(5));
