import type { StoreId } from '@flotilla/base';
import { Lane, type PeerLinks } from '@flotilla/ports';
import {
  encodeStatementRequests,
  evidenceLimits,
  FrameKind,
  type SignedBatch,
  type Statement,
  type StatementRequest,
} from '@flotilla/wire';

interface Pending {
  readonly requests: StatementRequest[];
  readonly statements: Statement[];
  readonly forwarded: Set<SignedBatch>;
}

/** Collects the messages of one tick by store, so that statements share signatures. A lost frame is requested again. */
export class EvidenceOutbox {
  readonly #links: PeerLinks;
  readonly #sign: (statements: readonly Statement[]) => Uint8Array;
  readonly #pending = new Map<StoreId, Pending>();

  constructor(links: PeerLinks, sign: (statements: readonly Statement[]) => Uint8Array) {
    this.#links = links;
    this.#sign = sign;
  }

  request(to: StoreId, request: StatementRequest): void {
    this.#of(to).requests.push(request);
  }

  state(to: StoreId, statements: readonly Statement[]): void {
    this.#of(to).statements.push(...statements);
  }

  forward(to: StoreId, batch: SignedBatch): void {
    if (to !== batch.storeId) this.#of(to).forwarded.add(batch);
  }

  flush(): void {
    for (const [to, { requests, statements, forwarded }] of this.#pending) {
      if (!this.#links.isUp(to)) continue;
      const send = (kind: FrameKind, body: Uint8Array): boolean =>
        this.#links.send(to, Lane.consensus, kind, body, 'normal');
      while (statements.length > 0)
        send(FrameKind.statements, this.#sign(statements.splice(0, evidenceLimits.statementsPerBatch)));
      for (const { bytes } of forwarded) send(FrameKind.statements, bytes);
      while (requests.length > 0)
        send(
          FrameKind.statementRequests,
          encodeStatementRequests(requests.splice(0, evidenceLimits.requestsPerFrame)),
        );
    }
    this.#pending.clear();
  }

  #of(to: StoreId): Pending {
    const pending = this.#pending.get(to) ?? { requests: [], statements: [], forwarded: new Set() };
    this.#pending.set(to, pending);
    return pending;
  }
}
