import { stateStoreContract } from '@flotilla/ports/contract';
import { LsmRig } from './test-harness.ts';

stateStoreContract('sorted tables of tiny sizes on a simulated disk', async () => {
  const rig = new LsmRig();
  return {
    get store() {
      return rig.store;
    },
    advance: async () => rig.time.advance(5),
    reopen: async () => rig.reopen(),
    close: async () => rig.wait((done) => rig.store.stop(done)),
  };
});
