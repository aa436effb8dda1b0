import { limitArguments, parseStoreId } from '@flotilla/base';
import type { HostPorts, HostTuning } from '@flotilla/host';
import type { Compressor, Network, Socket, SocketHandler, SocketPath } from '@flotilla/ports';
import { PeerMesh, type PeerMeshOptions, parseAddress } from '@flotilla/transport';
import { libraryProtocol } from '@flotilla/wire';
import type { NodeOptions, RaftService } from './api.ts';
import { Callbacks } from './callbacks.ts';
import { STORAGE_FORMAT } from './core/limits.ts';
import { type AnyMachine, NodeCore } from './core/node-core.ts';
import { callRules, readRules } from './option-rules.ts';
import { NO_ADDRESS } from './own-address.ts';
import { promisedCall } from './promised-call.ts';

/** Builds a node from ports. It loads no native module, and is deterministic if the ports are. */

export type * from './api.ts';
export { RaftError } from './core/errors.ts';
export type { AnyMachine } from './core/node-core.ts';

const ADD_MEMBER_TIMEOUT_MS = 600_000;

export interface NodePorts
  extends Omit<HostPorts, 'links'>,
    Pick<PeerMeshOptions, 'addressBook' | 'onAddressBook' | 'lineage'> {
  /** Used for dialling. The owner listens, and passes the sockets to `accept`. */
  readonly network: Network;
  readonly compressor: Compressor;
  /** New for each empty data directory. */
  readonly incarnation: string;
  /** Empty until `storeClusterId` has completed once. */
  readonly clusterId: string;
  /** Stores the ID durably. */
  storeClusterId(clusterId: string, done: (failure?: Error) => void): void;
  /** Marks the directory as one whose cluster was recovered without it. `release` follows. */
  storeFence?(): void;
  /** Closes the listener and the stores, after the node has stopped. */
  release(): Promise<void>;
}

export interface NodeSettings extends Pick<NodeOptions, 'join' | 'onApplied' | 'onLeader'> {
  readonly id: string;
  /** Includes this node, unless it has no port. */
  readonly peers: Readonly<Record<string, string>>;
  readonly machine: AnyMachine;
  /** Returns further warnings for the node's status. */
  readonly warnings?: (() => readonly string[]) | undefined;
  readonly tuning?: Partial<HostTuning> | undefined;
}

export interface AssembledNode {
  readonly node: Omit<RaftService<unknown, unknown, unknown>, 'setTls' | 'backup'>;
  readonly start: () => void;
  readonly accept: (socket: Socket, path: SocketPath) => SocketHandler | undefined;
  readonly exportState: NodeCore['exportState'];
  /** Stops the node at once. Its open calls and `closed` reject. */
  readonly fail: (reason: string) => void;
}

export function assembleNode(ports: NodePorts, settings: NodeSettings): AssembledNode {
  const { id, peers, machine, tuning, warnings = (): readonly string[] => [] } = settings;
  const join = settings.join ?? Object.keys(peers).some((peer) => peer !== id);
  const { incarnation, clusterId } = ports;
  const { promise: closed, resolve: settleClosed } = Promise.withResolvers<void>();
  // An application need not await it, and an unhandled rejection would end the process.
  const released = closed.catch(() => {});
  const callbacks = new Callbacks(settings, ports.log);
  const mesh = new PeerMesh({
    ...ports,
    identity: { storeId: id, incarnation },
    // A node without a port never sends its address.
    address: peers[id] ?? NO_ADDRESS,
    seeds: Object.values(peers).filter((address) => address !== peers[id]),
    formats: [STORAGE_FORMAT, STORAGE_FORMAT],
    protocol: libraryProtocol,
    onTwin: (reason) => core.fail(reason),
    onFenced: () => {
      ports.storeFence?.();
      core.fence();
    },
  });
  const core: NodeCore = new NodeCore(
    { ...ports, links: mesh },
    {
      id,
      incarnation,
      clusterId,
      peers,
      join,
      machine,
      warnings,
      tuning,
      onApplied: callbacks.onApplied,
      onLeadership: (leads) => callbacks.onLeadership(leads),
      onClusterId: (newId, done) =>
        ports.storeClusterId(newId, (failure) => {
          if (failure !== undefined)
            return core.fail(`its identity could not be stored: ${failure.message}`, failure);
          mesh.setClusterId(newId);
          done();
        }),
      onStopped: (error) => {
        mesh.stop(error === undefined ? 'in-order' : 'at-once', error?.message);
        // The node may stop inside a callback of a store, which must return before that store closes.
        const release = Promise.resolve().then(() => ports.release());
        settleClosed(error === undefined ? release : release.finally(() => Promise.reject(error)));
      },
    },
  );
  const close = (): Promise<void> => {
    core.close();
    return released;
  };
  const node: AssembledNode['node'] = {
    propose: (command, options) =>
      promisedCall(core, callRules, options, (call) => core.propose(command, call)),
    read: (query, options) =>
      promisedCall(core, readRules, options, (call) => core.read(query, options?.stale === true, call)),
    ready: (options) => promisedCall(core, callRules, options, (call) => core.ready(call)),
    addMember: (member, address, options) =>
      promisedCall(
        core,
        callRules,
        options,
        (call) => {
          parseAddress(address);
          core.addMember(parseStoreId(member), address, call);
        },
        ADD_MEMBER_TIMEOUT_MS,
      ),
    removeMember: (member, options) =>
      promisedCall(core, callRules, options, (call) => core.removeMember(parseStoreId(member), call)),
    transferLeadership: (member, options) =>
      promisedCall(core, callRules, options, (call) => core.transferLeadership(parseStoreId(member), call)),
    status: () => core.status(),
    metrics: () => core.metrics(),
    close,
    closed,
    [Symbol.asyncDispose]: close,
  };
  limitArguments(node, {
    async: { propose: 2, read: 2, ready: 1, addMember: 3, removeMember: 2, transferLeadership: 2, close: 0 },
    sync: { status: 0, metrics: 0 },
  });
  return {
    node,
    start: () => {
      core.start();
      if (core.status().role !== 'closed') mesh.start();
    },
    accept: (socket, path) => (path === '/peer' ? mesh.acceptPeer(socket) : undefined),
    exportState: () => core.exportState(),
    fail: (reason) => core.fail(reason),
  };
}
