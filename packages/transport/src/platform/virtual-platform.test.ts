import { Prng, VirtualTime } from '@flotilla/base';
import { clockContract, randomContract, type TimeHarness, timersContract } from '@flotilla/ports/contract';

/** These tests are here because the package that defines virtual time must not depend on the ports. */
function makeLab(): TimeHarness {
  const time = new VirtualTime();
  return {
    clock: time,
    timers: time,
    until: async (condition) => {
      while (!condition())
        if (!time.runNext()) throw new Error('the condition is false and no timers are pending');
    },
  };
}

clockContract('the virtual clock', makeLab);
timersContract('virtual timers', makeLab);
randomContract('Prng', () => new Prng(5));
