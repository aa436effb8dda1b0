import { CorruptionError, type Message } from '@flotilla/base';
import type { LogSink, StateStore } from '@flotilla/ports';
import type { InboundMessages } from '../messaging/inbound.ts';
import { decodeMeta, metaKey } from '../replica/layout.ts';
import type { Replica } from '../replica/replica.ts';
import { releaseGeneration, type SnapshotReceiver } from './receiver.ts';
import type { SnapshotSender } from './sender.ts';

interface Dependencies {
  readonly inbound: InboundMessages;
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly stateStore: StateStore;
  readonly log: LogSink;
  readonly processReady: () => void;
}

/**
 * Installs a snapshot that the receiver has staged. If the Raft core accepts it, one log commit points the
 * replica's record at the staged generation. When that commit is durable, the replica switches to the new state.
 */
export class SnapshotInstaller {
  readonly #deps: Dependencies;
  #installed = 0;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Snapshots installed since the host started. */
  get installed(): number {
    return this.#installed;
  }

  /** Offers the snapshot to the Raft core, and discards it if the core no longer needs it. */
  offer(replica: Replica, message: Message): void {
    const { inbound, processReady, stateStore } = this.#deps;
    const { staging } = replica;
    replica.quiet.end();
    inbound.step(replica, message);
    processReady();
    if (staging.isInstalling || staging.staged === undefined) return;
    releaseGeneration(stateStore, replica, staging.staged.generation);
    staging.clear();
  }

  /** Called when the record that points at the staged generation is durable. */
  install(replica: Replica): void {
    const { stateStore, receiver, sender, log } = this.#deps;
    const { staged } = replica.staging;
    if (staged === undefined) return;
    const stored = stateStore.get(metaKey(replica.group, staged.generation));
    if (stored === undefined) {
      throw new CorruptionError(`group ${replica.name}: the staged snapshot has no metadata record`);
    }
    this.#installed++;
    const former = replica.generation;
    replica.switchTo(staged, decodeMeta(stored));
    releaseGeneration(stateStore, replica, former);
    receiver.forget(replica);
    sender.forget(replica);
    log.log('info', 'snapshot-installed', { group: replica.name, index: replica.applied.index });
  }
}
