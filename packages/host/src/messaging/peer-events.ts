import type { StoreId } from '@flotilla/base';
import type { Lane, PeerIdentity, PeerLinks } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { DiskMonitor } from '../disk/monitor.ts';
import type { HostOptions } from '../host-ports.ts';
import type { Failover } from '../leadership/failover.ts';
import type { LeaderPlacement } from '../leadership/placement.ts';
import type { TurnScheduler } from '../loop/scheduler.ts';
import type { ReplicaRegistry } from '../replica/registry.ts';
import type { AppendPacer } from '../replication/append-pacer.ts';
import type { SnapshotReceiver } from '../snapshot/receiver.ts';
import type { SnapshotSender } from '../snapshot/sender.ts';
import type { AdaptiveTiming } from '../timing/adaptive-timing.ts';
import type { FrameDispatcher } from './frame-dispatcher.ts';
import type { Outbox } from './outbox.ts';

interface Dependencies {
  readonly scheduler: TurnScheduler;
  readonly registry: ReplicaRegistry;
  readonly dispatcher: FrameDispatcher;
  readonly outbox: Outbox;
  readonly pacer: AppendPacer;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly failover: Failover;
  readonly timing: AdaptiveTiming;
  readonly placement: LeaderPlacement;
  readonly disks: DiskMonitor;
  readonly onPeer: HostOptions['onPeer'];
  /** The connected peers. Only this class changes the map. */
  readonly peers: Map<StoreId, PeerIdentity>;
}

/** Handles the events of the peer links: connects, disconnects and received frames. */
export class PeerEvents {
  readonly #deps: Dependencies;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  listen(links: PeerLinks): void {
    links.bind({
      onUp: (peer) => this.#onUp(peer),
      onDown: (storeId) => this.#onDown(storeId),
      onBulkDown: (storeId) => this.#onBulkDown(storeId),
      onFrame: (storeId, lane, kind, body) => this.#onFrame(storeId, lane, kind, body),
    });
  }

  #onUp(peer: PeerIdentity): void {
    const { peers, disks, onPeer } = this.#deps;
    peers.set(peer.storeId, peer);
    // The peer must know the disk conditions before this store's votes can elect a leader there.
    disks.broadcast([peer.storeId]);
    onPeer?.(peer.storeId, true);
  }

  #onFrame(storeId: StoreId, lane: Lane, kind: number, body: Uint8Array): void {
    const { scheduler, disks, placement, dispatcher } = this.#deps;
    if (scheduler.isStopped) return;
    // Conditions bypass the inbox, so that they cannot outlive the connection that reported them.
    if (disks.onFrame(storeId, kind)) return;
    if (kind === FrameKind.draining) placement.peerStopping(storeId);
    else if (dispatcher.enqueue({ storeId, lane, kind, body })) scheduler.requestTurn();
  }

  #onDown(storeId: StoreId): void {
    const { scheduler, peers, placement, disks, outbox, pacer, failover, registry, onPeer } = this.#deps;
    if (scheduler.isStopped) return;
    peers.delete(storeId);
    placement.dropped(storeId);
    disks.dropped(storeId);
    outbox.drop(storeId);
    pacer.drop(storeId);
    this.#deps.timing.dropped(storeId);
    this.#onBulkDown(storeId);
    failover.dropped(storeId, registry.all());
    for (const replica of registry.all()) {
      const raftId = replica.membership.raftIdOn(storeId);
      if (!replica.isLeader || raftId === undefined) continue;
      replica.quiet.end();
      replica.retention.release(raftId);
      pacer.resetBackoff(replica, raftId);
      replica.raft.reportUnreachable(raftId);
      scheduler.schedule(replica);
    }
    onPeer?.(storeId, false);
  }

  /**
   * Ends the snapshot streams to and from a store. The snapshot lane can fail while votes and appends still flow. An
   * offer sent on a half-open lane is lost, so the streams end now instead of after their long timeout.
   */
  #onBulkDown(storeId: StoreId): void {
    if (this.#deps.scheduler.isStopped) return;
    this.#deps.sender.dropped(storeId);
    this.#deps.receiver.dropped(storeId);
  }
}
