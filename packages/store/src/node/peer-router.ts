import type { StoreId } from '@flotilla/base';
import { FrameKind } from '@flotilla/wire';
import type { StoreComponents } from './components.ts';
import type { StoreContext } from './context.ts';

type Receivers = Pick<
  StoreComponents,
  'bootstrapper' | 'forwarding' | 'moves' | 'peers' | 'relay' | 'subscriber' | 'transactions'
>;

/** Routes link events, and the peer frames that the host does not handle, to the store's components. */
export class PeerRouter {
  readonly #context: StoreContext;
  readonly #receivers: Receivers;

  constructor(context: StoreContext, receivers: Receivers) {
    this.#context = context;
    this.#receivers = receivers;
  }

  onFrame(from: StoreId, kind: number, body: Uint8Array): void {
    const { forwarding, bootstrapper, moves, relay, subscriber, transactions } = this.#receivers;
    if (forwarding.onFrame(from, kind, body)) return;
    if (kind === FrameKind.founding) {
      bootstrapper.onFrame(from, body);
      return;
    }
    const clusterId = this.#context.clusterId();
    // An empty store accepts no cluster data before its cluster ID is durable.
    if (clusterId === '' || moves.onFrame(from, kind, body) || relay.onFrame(from, kind, body)) return;
    // A config carries no cluster ID, and one from another cluster would remove this cluster's replicas.
    if (this.#context.links.clusterOf(from) !== clusterId) return;
    if (transactions.onFrame(from, kind, body)) return;
    if (kind === FrameKind.configAsk) subscriber.onPoll(from, body);
    else if (kind === FrameKind.config) subscriber.onConfig(body);
    else if (kind === FrameKind.configDelta) subscriber.onDelta(from, body);
  }

  onPeer(storeId: StoreId, isUp: boolean): void {
    const { forwarding, moves, peers, relay, subscriber, transactions } = this.#receivers;
    if (isUp) {
      peers.select();
      subscriber.poll(storeId);
    } else {
      forwarding.peerDown(storeId);
      moves.peerDown(storeId);
      relay.peerDown(storeId);
      transactions.peerDown(storeId);
    }
  }
}
