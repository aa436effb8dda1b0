import type { Host } from '@flotilla/host';
import type { Clock, DiskSpace } from '@flotilla/ports';
import type { StoreNode } from '@flotilla/store';
import type { Fabric } from '@flotilla/transport';
import type { HttpFaces, StaticPages } from './http.ts';
import { expose } from './metrics/metric.ts';
import { ProcessMetrics } from './metrics/process-metrics.ts';
import { SharedPage } from './metrics/shared-page.ts';
import { storeMetrics } from './metrics/store-metrics.ts';

/** The components that the HTTP handlers read on demand. */

export interface FaceParts {
  readonly storeId: string;
  readonly incarnation: string;
  readonly address: string;
  readonly clock: Clock;
  readonly disk: DiskSpace;
  readonly fabric: Fabric;
  readonly node: StoreNode;
  readonly pages: StaticPages;
  /** Wall-clock expiry time; undefined without TLS. */
  readonly certificateEndsAtMs: () => number | undefined;
}

export function httpFaces(parts: FaceParts): HttpFaces {
  const { node } = parts;
  const ofProcess = new ProcessMetrics();
  const metrics = new SharedPage(async () => metricsOf(parts) + (await ofProcess.expose()), parts.clock);
  return {
    fatigue: () => node.fatigue(),
    readiness: () => node.readiness(),
    metrics: () => metrics.get(),
    status: () => statusOf(parts),
    pages: parts.pages,
  };
}

function metricsOf({ node, disk, fabric, clock, certificateEndsAtMs }: FaceParts): string {
  const { ready } = node.readiness();
  const figures = node.figures();
  // Exclude stores that have not joined yet, whose absence must not raise alerts.
  const peers = fabric.peers().filter(({ wanted }) => wanted);
  const endsAtMs = certificateEndsAtMs();
  const certificateLeftMs = endsAtMs === undefined ? undefined : endsAtMs - clock.wallMs();
  return expose(storeMetrics, { ready, figures, disk, peers, traffic: fabric.traffic, certificateLeftMs });
}

function groupsOf(host: Host): unknown[] {
  return [...host.replicas()].map((replica) => ({
    gid: replica.group.gid,
    incarnation: replica.group.incarnation,
    raftId: replica.raftId,
    role: replica.raft.role,
    term: replica.raft.term,
    leader: replica.leaderStore() ?? '',
    commitIndex: replica.raft.commitIndex,
    appliedIndex: replica.applied.index,
    quarantined: replica.broken ?? '',
  }));
}

function statusOf(parts: FaceParts): unknown {
  const { node, fabric, storeId, incarnation, address } = parts;
  const { ready, reasons } = node.readiness();
  return {
    storeId,
    incarnation,
    address,
    clusterId: node.clusterId,
    configNumber: node.config.number,
    ready,
    reasons,
    groups: groupsOf(node.host),
    peers: fabric.peers(),
  };
}
