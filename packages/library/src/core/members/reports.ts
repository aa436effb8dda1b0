import { Lane } from '@flotilla/ports';
import { type NodeContext, viewOf } from '../context.ts';
import type { DivergenceCheck } from '../divergence.ts';
import { LibraryFrame, type MemberView, type Report, reportMessage } from '../formats.ts';

/** Exchanges reports with the connected nodes, and keeps the last one of each. */
export class Reports {
  readonly #context: NodeContext;
  readonly #divergence: DivergenceCheck;
  readonly #received = new Map<string, Report>();

  constructor(context: NodeContext, divergence: DivergenceCheck) {
    this.#context = context;
    this.#divergence = divergence;
  }

  /** By the ID of their sender. */
  get received(): ReadonlyMap<string, Report> {
    return this.#received;
  }

  /** The most recent membership that this node or a connected one has applied. */
  newestView(): MemberView | undefined {
    const replica = this.#context.replica();
    let newest = replica && viewOf(replica);
    for (const report of this.#received.values()) {
      const view = report.replica?.view;
      if (view !== undefined && view.logIndex > (newest?.logIndex ?? -1)) newest = view;
    }
    return newest;
  }

  sendToAll(): void {
    for (const { storeId } of this.#context.host.connectedPeers()) this.sendTo(storeId);
  }

  sendTo(id: string): void {
    const { incarnation, peerIds, mayFound, clusterId, ports } = this.#context;
    const replica = this.#context.replica();
    const body = reportMessage.encode({
      clusterId: clusterId(),
      incarnation,
      // An empty list matches no other, so no node founds a cluster with this one.
      peerIds: mayFound ? peerIds : [],
      supported: this.#context.supported,
      replica: replica && {
        raftId: replica.raftId,
        view: viewOf(replica),
        digests: this.#divergence.reportFor(replica, id),
      },
    });
    ports.links.send(id, Lane.consensus, LibraryFrame.report, body, 'normal');
  }

  receive(id: string, body: Uint8Array): void {
    const { host, clusterId } = this.#context;
    const report = reportMessage.decode(body);
    // The frame may have waited in the inbox while its connection ended.
    if (host.peer(id)?.incarnation !== report.incarnation) return;
    if (clusterId() !== '' && report.clusterId !== '' && report.clusterId !== clusterId()) return;
    this.#received.set(id, report);
    const replica = this.#context.replica();
    if (replica !== undefined && report.replica !== undefined)
      this.#divergence.receive(replica, id, report.replica.raftId, report.replica.digests);
  }

  forget(id: string): void {
    this.#received.delete(id);
    this.#divergence.forget(id);
  }
}
