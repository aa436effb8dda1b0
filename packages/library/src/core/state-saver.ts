import { machineOf, type NodeContext } from './context.ts';
import { ADVISED_SNAPSHOT_BYTES, HASHED_BYTES_PER_MS } from './limits.ts';

const INTERVAL_MS = 1_000;
/** With more commands in an interval, the storage chooses when to flush, and the nodes compare snapshots often. */
const COMMANDS_MAX = 1_000;

/**
 * The next start may run other code. This class makes the state durable, so that such code applies few log entries
 * again. For an object in memory, it also stores the hash against which the replay of the journal is checked.
 */
export class StateSaver {
  readonly #context: NodeContext;
  #interval: { readonly endMs: number; readonly firstCommand: number } | undefined;
  #savedLogIndex = 0;
  #notBeforeMs = 0;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Prepares for a crash. */
  tick(): void {
    const replica = this.#context.replica();
    const nowMs = this.#context.now();
    const ended = this.#interval;
    if (replica === undefined || (ended !== undefined && nowMs < ended.endMs)) return;
    const machine = machineOf(replica);
    const { lastIndex } = machine.history;
    this.#interval = { endMs: nowMs + INTERVAL_MS, firstCommand: lastIndex };
    if (ended === undefined || lastIndex - ended.firstCommand > COMMANDS_MAX) return;
    if (replica.applied.index === this.#savedLogIndex || nowMs < this.#notBeforeMs) return;
    const { snapshotBytes } = machine;
    if (snapshotBytes > ADVISED_SNAPSHOT_BYTES) return;
    this.#savedLogIndex = replica.applied.index;
    this.#notBeforeMs = nowMs + snapshotBytes / HASHED_BYTES_PER_MS;
    machine.storeHash();
    this.#context.host.flushState();
  }

  /** Closing the storage awaits the flush. */
  close(): void {
    const replica = this.#context.replica();
    if (replica === undefined) return;
    const machine = machineOf(replica);
    const isAlone = replica.members.length === 1;
    if (isAlone && replica.isLeader) machine.checkpoint();
    machine.storeHash(isAlone ? 'close-alone' : 'close');
    this.#context.host.flushState();
  }
}
