import type { Listener } from '@flotilla/ports';
import type { NetworkHarness } from '@flotilla/ports/contract';
import { WsNetwork, type WsNetworkOptions } from '@flotilla/transport';

const DEADLINE_MS = 20_000;
/** A longer wait pauses between its checks, so that it does not occupy a core. */
const BUSY_TURNS = 1_000;

/** Lets the event loop turn until the condition holds. */
export async function until(condition: () => boolean, what = 'the awaited condition'): Promise<void> {
  const begin = performance.now();
  for (let turns = 0; !condition(); turns++) {
    if (performance.now() - begin > DEADLINE_MS)
      throw new Error(`${what} did not happen in ${DEADLINE_MS} ms`);
    await new Promise((resolve) => (turns < BUSY_TURNS ? setImmediate(resolve) : setTimeout(resolve, 2)));
  }
}

/** A network that closes all its listeners at the end of a test. */
export class TestNetwork extends WsNetwork {
  readonly #listeners: Listener[] = [];

  override listen(...[address, accept, done]: Parameters<WsNetwork['listen']>): void {
    super.listen(address, accept, (result) => {
      if ('listener' in result) this.#listeners.push(result.listener);
      done(result);
    });
  }

  async closeAll(): Promise<void> {
    await Promise.all(
      this.#listeners.map((listener) => new Promise<void>((resolve) => listener.close(resolve))),
    );
  }
}

export function realLab(options?: WsNetworkOptions): NetworkHarness {
  const network = new TestNetwork({
    ...options,
    tuning: { closeTimeoutMs: 200, greetingBytesMax: Number.POSITIVE_INFINITY, ...options?.tuning },
  });
  return {
    network: () => network,
    anyAddress: '127.0.0.1:0',
    // Port 1 is privileged and unused, so connections to it are refused.
    deadAddress: '127.0.0.1:1',
    until,
    // Enough turns to deliver everything in flight within this process.
    settle: async () => {
      for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    },
    close: () => network.closeAll(),
  };
}
