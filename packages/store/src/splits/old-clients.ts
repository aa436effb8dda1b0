import { type ClusterConfig, protocol, protocolFeatures } from '@flotilla/wire';

const causes: Readonly<Record<number, string>> = {
  [protocolFeatures.doubling]: 'a doubled shard count',
  [protocolFeatures.rangeLayout]: 'a cluster with key ranges',
  [protocolFeatures.merges]: 'a cluster whose shards a resync has merged',
};

export function oldClientRefusal(protocolMin: number): string {
  return `${causes[protocolMin]} needs protocol ${protocolMin}: update the client library`;
}

/**
 * Returns the oldest client protocol that the cluster accepts. A protocol 1 client lists the shards once per scan or
 * range delete, and would miss keys after a split. A protocol 2 client routes all keys by hash. A protocol 3 client
 * keeps the splits that a merge has undone, so its scans could miss keys.
 */
export function clientProtocolMin({ depth, origins, extensions }: ClusterConfig): number {
  if (extensions?.mergeEpoch !== undefined) return protocolFeatures.merges;
  if (origins !== undefined) return protocolFeatures.rangeLayout;
  return depth === undefined && extensions?.doubling === undefined ? protocol.min : protocolFeatures.doubling;
}
