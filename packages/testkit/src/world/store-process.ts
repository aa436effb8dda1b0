import type { Network, PeerLinks, Random } from '@flotilla/ports';
import { StoreNode, type StoreOptions, type StorePorts } from '@flotilla/store';
import { nodeSigning, PeerMesh, type PeerMeshOptions, RunLengthCompressor } from '@flotilla/transport';
import { type AddressEntry, entryFormats, SERVED_FORMAT } from '@flotilla/wire';

/** The metadata files of a data directory. The process updates them in place, and they are durable at once. */
export interface StoreMetadata {
  readonly incarnation: string;
  clusterId: string | undefined;
  addressBook: readonly AddressEntry[];
  storageFormat: number;
}

export function emptyMetadata(incarnation: string): StoreMetadata {
  return { incarnation, clusterId: undefined, addressBook: [], storageFormat: entryFormats.min };
}

export interface StoreProcessParts {
  readonly metadata: StoreMetadata;
  readonly network: Network;
  readonly ports: Omit<StorePorts, 'links'>;
  readonly options: Omit<
    StoreOptions,
    'incarnation' | 'clusterId' | 'addressVersion' | 'zone' | 'onClusterId' | 'storageFormat'
  > & { readonly zone?: string | undefined };
  readonly mesh: Pick<PeerMeshOptions, 'seeds' | 'lineage' | 'onTwin' | 'onFenced'> & {
    readonly random: Random;
  };
  /** Wraps the links that the store sees. */
  readonly observeLinks?: (mesh: PeerMesh) => PeerLinks;
  /** How long it takes to raise the storage format. */
  readonly raiseFormatMs: () => number;
  /** Called once the cluster ID is stored. The store waits until it calls `done`. */
  readonly afterClusterId?: ((done: () => void) => void) | undefined;
}

/** Small, so that the few keys of a simulation divide, join and evict chunks. */
export const RANGE_CACHE = { bytesMax: 131_072, chunkRecords: 8, verifies: true } as const;

/** A store and its peer mesh on simulated ports, connected as `startStore` connects them in production. */
export class StoreProcess {
  readonly mesh: PeerMesh;
  readonly node: StoreNode;
  readonly #parts: StoreProcessParts;

  constructor(parts: StoreProcessParts) {
    this.#parts = parts;
    const { metadata, network, ports, options, afterClusterId = (done) => done() } = parts;
    const { storeId, address, formatMax = entryFormats.max } = options;
    const { incarnation } = metadata;
    const { clock, timers, hasher, log, failpoints } = ports;
    const mesh = new PeerMesh({
      ...parts.mesh,
      identity: { storeId, incarnation },
      address,
      clusterId: metadata.clusterId ?? '',
      formats: [Math.max(metadata.storageFormat, SERVED_FORMAT), formatMax],
      isMigrating: () => this.node.isMigrating,
      addressBook: metadata.addressBook,
      onAddressBook: (entries) => {
        metadata.addressBook = entries;
      },
      network,
      timers,
      clock,
      hasher,
      compressor: new RunLengthCompressor(),
      log,
      failpoints,
    });
    this.mesh = mesh;
    this.node = new StoreNode(
      { signing: nodeSigning, ...ports, links: parts.observeLinks?.(mesh) ?? mesh },
      {
        rangeCache: RANGE_CACHE,
        ...options,
        incarnation,
        clusterId: metadata.clusterId,
        addressVersion: mesh.addressBook().find((entry) => entry.storeId === storeId)?.version ?? 0,
        zone: options.zone ?? '',
        onClusterId: (clusterId, done) => {
          metadata.clusterId = clusterId;
          afterClusterId(() => {
            mesh.setClusterId(clusterId);
            done();
          });
        },
        storageFormat: {
          initial: metadata.storageFormat,
          raise: (format, done) => {
            timers.set(parts.raiseFormatMs(), () => {
              metadata.storageFormat = format;
              mesh.requireFormat(format);
              done();
            });
          },
        },
      },
    );
  }

  start(): void {
    const { mesh, node } = this;
    node.start();
    this.#parts.network.listen(
      this.#parts.options.address,
      (socket, path) => (path === '/peer' ? mesh.acceptPeer(socket) : node.acceptClient(socket)),
      (result) => {
        if ('failure' in result) throw result.failure;
        mesh.start();
      },
    );
  }
}
