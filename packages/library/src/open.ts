import {
  checkNoSurplus,
  checkOptions,
  FlotillaError,
  fileProblemOf,
  limitArguments,
  UsageError,
} from '@flotilla/base';
import { type HostTuning, hostTuning } from '@flotilla/host';
import type { Listener, LogSink } from '@flotilla/ports';
import { DirectoryMonitor, openListener, openStorage, PeerFiles } from '@flotilla/server/runtime';
import { NodeClock, NodeRandom, WsNetwork, ZstdCompressor } from '@flotilla/transport';
import type {
  MapMachine,
  MemoryMachine,
  NodeOptions,
  RaftNode,
  RaftService,
  ReadonlyState,
  VersionedMapMachine,
  VersionedMemoryMachine,
} from './api.ts';
import { type AssembledNode, assembleNode } from './assemble.ts';
import { Backups } from './backup/backups.ts';
import { NodeCertificate } from './certificate.ts';
import { checkExposure, checkNodeOptions, checkRuntime, checkTimers } from './check-options.ts';
import { messageOf, RaftError, withNodeAdvice } from './core/errors.ts';
import { STORAGE_FORMAT } from './core/limits.ts';
import type { AnyMachine } from './core/node-core.ts';
import { openRules } from './option-rules.ts';
import { formerAddress } from './own-address.ts';
import { checkNotMarked, markFenced } from './recovery/marks.ts';

/** Opens a node without an `applyVersion`. This overload comes first so that options of type `any` give a `RaftNode`. */
export function openRaft<Command, Result, Memory, Snapshot = Memory>(
  options: MemoryMachine<Command, Result, Memory, Snapshot> &
    NodeOptions<Command, Result> & { readonly applyVersion?: undefined },
): Promise<RaftNode<Command, Result, Memory>>;
/** Opens a node whose state is an object in memory. It resolves without waiting for the other nodes. */
export function openRaft<Command, Result, Memory, Snapshot = Memory>(
  options: VersionedMemoryMachine<Command, Result, Memory, Snapshot> & NodeOptions<Command, Result>,
): Promise<RaftService<Command, Result, Memory>>;
/** Opens a node whose state is an ordered map on disk. It resolves without waiting for the other nodes. */
export function openRaft<Command, Result, Value = unknown>(
  options: VersionedMapMachine<Command, Result, Value> & NodeOptions<Command, Result>,
): Promise<RaftService<Command, Result, ReadonlyState<Value>>>;
/** Opens a node whose state is an object in memory, and whose machine has no `applyVersion`. */
export function openRaft<Command, Result, Memory, Snapshot = Memory>(
  options: MemoryMachine<Command, Result, Memory, Snapshot> & NodeOptions<Command, Result>,
): Promise<RaftNode<Command, Result, Memory>>;
/** Opens a node whose state is an ordered map on disk, and whose machine has no `applyVersion`. */
export function openRaft<Command, Result, Value = unknown>(
  options: MapMachine<Command, Result, Value> & NodeOptions<Command, Result>,
): Promise<RaftNode<Command, Result, ReadonlyState<Value>>>;
export async function openRaft(
  options: AnyMachine & NodeOptions,
  ...rest: unknown[]
): Promise<RaftNode<unknown, unknown, unknown>> {
  checkNoSurplus('openRaft', 1, rest);
  checkRuntime(process.versions);
  const { id, listen } = checkNodeOptions(options);
  checkOptions('openRaft', options, openRules);
  const warnings: string[] = [];
  if ('acceptReplayAt' in options && options.acceptReplayAt !== undefined)
    warnings.push(
      'the option acceptReplayAt can hide a further change of the state: remove it for the next start',
    );
  await checkTimers();
  const log = sinkOf(options.log);
  const certificate = options.tls && new NodeCertificate(id, options.tls);
  const network = new WsNetwork({
    identity: certificate?.identity,
    refuseClient: () => ({ status: 403, text: 'this is a node of flotilla/raft, not a store' }),
    onTurnedAway: (from, why) => log.log('warn', 'connection-refused', { from, why }),
    onPeerDistrusted: ({ remoteAddress: from }, why) => log.log('info', 'access-ended', { from, why }),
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
  let backups: Backups | undefined;
  let address: string | undefined;
  const listenOn = (at: string): Promise<Listener> =>
    openListener(network, at, (socket, path) => assembled?.accept(socket, path));
  const release = async (): Promise<void> => {
    await new Promise<void>((resolve) => (listener === undefined ? resolve() : listener.close(resolve)));
    await backups?.stop();
    timers.stop();
    await files?.flushed();
    await identityStored;
    await directory.close();
  };
  try {
    checkNotMarked(directory.path, directory.identity?.clusterId ?? '');
    // A crash may have come between the two writes of `storeClusterId`.
    if (directory.identity !== undefined) await directory.raiseFormat(STORAGE_FORMAT);
    if (listen !== undefined) listener = await listenOn(listen);
    const given = options.peers?.[id] ?? listener?.address;
    files = new PeerFiles(directory, { storeId: id, incarnation, address: given ?? '' }, clock.wallMs(), log);
    address = given ?? formerAddress(id, files.meshOptions.addressBook);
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
        storeFence: () => {
          identityStored = identityStored.then(() => markFenced(directory, log));
        },
        release,
      },
      {
        id,
        peers: options.peers ?? (address === undefined ? {} : { [id]: address }),
        join: options.join,
        tuning: tuningOf(options),
        warnings: () => [...warnings, ...(certificate?.warnings(clock.wallMs()) ?? [])],
        machine: options,
        onApplied: options.onApplied,
        onLeader: options.onLeader,
      },
    );
    // Commits of this start must not count towards the previous one.
    await files.flushed();
  } catch (error) {
    await release();
    rethrowWithRemedy(error);
  }
  const { node, start, fail } = assembled;
  backups = new Backups(assembled, directory);
  new DirectoryMonitor({ storeId: id, health, timers, log, onFatal: fail });
  start();
  // Only the opened state shows whether other members expect this node at its former address.
  if (listener === undefined && address !== undefined && node.status().members.length > 1) {
    try {
      checkExposure(address, options);
      listener = await listenOn(address);
      if (node.status().role === 'closed') listener.close(() => {});
    } catch (error) {
      warnings.push(
        `other members cannot dial this node, so open it with peers: ${reword(messageOf(error))}`,
      );
    }
  }
  if (node.status().role === 'closed') await node.closed;
  const service: RaftService<unknown, unknown, unknown> = {
    ...node,
    backup: (file, backupOptions) => backups.write(file, backupOptions),
    setTls(tls): void {
      if (certificate === undefined)
        throw new UsageError('this node does not use TLS: open all nodes with the option tls');
      certificate.replace(tls);
      network.recheck();
    },
  };
  limitArguments<Pick<typeof service, 'backup' | 'setTls'>>(service, {
    async: { backup: 2 },
    sync: { setTls: 1 },
  });
  return service;
}

/** The host counts its election timeout in heartbeats. */
function tuningOf({ electionMs }: NodeOptions): Partial<HostTuning> {
  const { heartbeatMs } = hostTuning;
  return electionMs === undefined ? {} : { electionMs: Math.ceil(electionMs / heartbeatMs) * heartbeatMs };
}

function reword(text: string): string {
  return withNodeAdvice(text).replace('--listen', 'listen or peers');
}

/** The storage and the listener word their errors for a store, and leave those of the file system to its command. */
function rethrowWithRemedy(error: unknown): never {
  if (error instanceof FlotillaError) {
    throw Object.assign(error, { message: reword(error.message), stack: reword(error.stack ?? '') });
  }
  const problem = fileProblemOf(error);
  throw problem === undefined ? error : new RaftError('FLOTILLA_NODE_FAILED', problem.text, { cause: error });
}

export function sinkOf(log: NodeOptions['log']): LogSink {
  return {
    log(level, event, fields) {
      // A logger that throws or rejects must stop nothing, and there is nowhere else to report it.
      new Promise((resolve) => resolve(log?.(level, event, fields))).catch(() => {});
    },
  };
}
