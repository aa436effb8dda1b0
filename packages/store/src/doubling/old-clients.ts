import { type ClusterConfig, protocol, protocolFeatures } from '@flotilla/wire';

export const OLD_CLIENT_REFUSAL = 'a doubled shard count needs protocol 2: update the client library';

/**
 * Returns the oldest client protocol that the cluster accepts. A protocol 1 client lists the shards once per scan or
 * range delete, and would miss keys after a split.
 */
export function clientProtocolMin({ depth, extensions }: ClusterConfig): number {
  return depth === undefined && extensions?.doubling === undefined ? protocol.min : protocolFeatures.doubling;
}
