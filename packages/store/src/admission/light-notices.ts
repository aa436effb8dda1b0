import { EMPTY_BYTES, type StoreId } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';

const REPEAT_MS = 400;
const VALID_MS = 1_000;

/**
 * Tells the peers that this store serves a light connection under load. Their writes use its time too, because it
 * applies them as a follower.
 */
export class LightNotices {
  /** Whether a peer's notice is valid. */
  isReceived = false;
  readonly #context: StoreContext;
  readonly #hasLight: () => boolean;
  #sentAtMs: number = Number.NEGATIVE_INFINITY;
  #receivedAtMs = 0;

  constructor(context: StoreContext, hasLight: () => boolean) {
    this.#context = context;
    this.#hasLight = hasLight;
  }

  tick(): void {
    const { now, host, links } = this.#context;
    this.isReceived &&= now() - this.#receivedAtMs < VALID_MS;
    if (!this.#hasLight() || now() - this.#sentAtMs < REPEAT_MS) return;
    this.#sentAtMs = now();
    for (const { storeId } of host.connectedPeers())
      links.send(storeId, Lane.consensus, FrameKind.lightClients, EMPTY_BYTES, 'urgent');
  }

  onFrame(_from: StoreId, kind: number): boolean {
    if (kind !== FrameKind.lightClients) return false;
    this.isReceived = true;
    this.#receivedAtMs = this.#context.now();
    return true;
  }
}
