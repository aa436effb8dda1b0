import { FlotillaError, fileProblemOf } from '@flotilla/base';
import type { Listener, LogSink } from '@flotilla/ports';
import {
  DirectoryMonitor,
  openListener,
  openStorage,
  PeerFiles,
  storeIdentity,
} from '@flotilla/server/runtime';
import { NodeClock, NodeRandom, WsNetwork, ZstdCompressor } from '@flotilla/transport';
import type { MapMachine, MemoryMachine, NodeOptions, RaftNode, ReadonlyState } from './api.ts';
import { type AssembledNode, assembleNode } from './assemble.ts';
import { checkOptions, checkRuntime, checkTimers } from './check-options.ts';
import { RaftError, withNodeAdvice } from './core/errors.ts';
import { STORAGE_FORMAT } from './core/limits.ts';
import type { AnyMachine } from './core/node-core.ts';

/**
 * Opens a node whose state is an object in memory. It resolves without waiting for the other nodes.
 */
export function openRaft<Command, Result, Memory, Snapshot = Memory>(
  options: MemoryMachine<Command, Result, Memory, Snapshot> & NodeOptions<Command, Result>,
): Promise<RaftNode<Command, Result, Memory>>;
/**
 * Opens a node whose state is an ordered map on disk. It resolves without waiting for the other nodes.
 */
export function openRaft<Command, Result, Value = unknown>(
  options: MapMachine<Command, Result, Value> & NodeOptions<Command, Result>,
): Promise<RaftNode<Command, Result, ReadonlyState<Value>>>;
export async function openRaft(
  options: AnyMachine & NodeOptions,
): Promise<RaftNode<unknown, unknown, unknown>> {
  checkRuntime(process.versions);
  const { id, listen } = checkOptions(options);
  await checkTimers();
  const log = sinkOf(options.log);
  const identity = options.tls && storeIdentity(id, options.tls);
  const network = new WsNetwork({
    identity: identity && (() => identity),
    refuseClient: () => ({ status: 403, text: 'this is a node of flotilla/raft, not a store' }),
    onTurnedAway: (from, why) => log.log('warn', 'connection-refused', { from, why }),
  });
  const clock = new NodeClock();
  const { directory, timers, hasher } = await openStorage(
    options.dataDir,
    { storeId: id, isLibrary: true },
    log,
  ).catch(rethrowWithRemedy);
  const { incarnation, logStore, stateStore, disk, health } = directory;
  let assembled: AssembledNode | undefined;
  let listener: Listener | undefined;
  let files: PeerFiles | undefined;
  let identityStored: Promise<void> = Promise.resolve();
  const release = async (): Promise<void> => {
    await new Promise<void>((resolve) => (listener === undefined ? resolve() : listener.close(resolve)));
    timers.stop();
    await files?.flushed();
    await identityStored;
    await directory.close();
  };
  try {
    // A crash may have come between the two writes of `storeClusterId`.
    if (directory.identity !== undefined) await directory.raiseFormat(STORAGE_FORMAT);
    if (listen !== undefined)
      listener = await openListener(network, listen, (socket, path) => assembled?.accept(socket, path));
    const peers = { ...(listener && { [id]: listener.address }), ...options.peers };
    files = new PeerFiles(
      directory,
      { storeId: id, incarnation, address: peers[id] ?? '' },
      clock.wallMs(),
      log,
    );
    assembled = assembleNode(
      {
        ...files.meshOptions,
        clock,
        timers,
        random: new NodeRandom(),
        hasher,
        compressor: new ZstdCompressor(),
        network,
        logStore,
        stateStore,
        disk,
        log,
        incarnation,
        clusterId: directory.identity?.clusterId ?? '',
        storeClusterId: (clusterId, done) => {
          identityStored = directory
            .establish(clusterId)
            .then(() => directory.raiseFormat(STORAGE_FORMAT))
            .then(() => done(), done);
        },
        release,
      },
      { id, peers, machine: options, onApplied: options.onApplied, onLeader: options.onLeader },
    );
    // Commits of this start must not count towards the previous one.
    await files.flushed();
  } catch (error) {
    await release();
    rethrowWithRemedy(error);
  }
  const { node, start, fail } = assembled;
  new DirectoryMonitor({ storeId: id, health, timers, log, onFatal: fail });
  start();
  if (node.status().role === 'closed') await node.closed;
  return node;
}

/** The storage and the listener word their errors for a store, and leave those of the file system to its command. */
function rethrowWithRemedy(error: unknown): never {
  if (error instanceof FlotillaError) {
    const reword = (text: string): string => withNodeAdvice(text).replace('--listen', 'listen or peers');
    throw Object.assign(error, { message: reword(error.message), stack: reword(error.stack ?? '') });
  }
  const problem = fileProblemOf(error);
  throw problem === undefined ? error : new RaftError('FLOTILLA_NODE_FAILED', problem.text, { cause: error });
}

function sinkOf(log: NodeOptions['log']): LogSink {
  return {
    log(level, event, fields) {
      // A logger that throws or rejects must stop nothing, and there is nowhere else to report it.
      new Promise((resolve) => resolve(log?.(level, event, fields))).catch(() => {});
    },
  };
}
