import { type ClusterConfig, protocol, protocolFeatures } from '@flotilla/wire';

export function oldClientRefusal(protocolMin: number): string {
  const what =
    protocolMin === protocolFeatures.doubling ? 'a doubled shard count' : 'a cluster with key ranges';
  return `${what} needs protocol ${protocolMin}: update the client library`;
}

/**
 * Returns the oldest client protocol that the cluster accepts. A protocol 1 client lists the shards once per scan or
 * range delete, and would miss keys after a split. A protocol 2 client routes all keys by hash.
 */
export function clientProtocolMin({ depth, origins, extensions }: ClusterConfig): number {
  if (origins !== undefined) return protocolFeatures.rangeLayout;
  return depth === undefined && extensions?.doubling === undefined ? protocol.min : protocolFeatures.doubling;
}
