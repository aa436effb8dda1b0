import { assignShards, type DataGroup, recoveryEntry, ShardState } from '@flotilla/kv';
import { type Attempt, encodeTransactionCommand, Op } from '@flotilla/wire';
import type { OfflineStore } from './offline-store.ts';
import type { TransactionsReport } from './report.ts';

/** Intents and decisions name shards by number. A recovery that divides copies or loses numbers must end them itself. */

/** Above every revision and config number. */
const HIGHEST = 2 ** 52;

interface LoadedGroup {
  readonly store: OfflineStore;
  readonly prefix: Uint8Array;
  readonly machine: DataGroup;
}

interface Position {
  readonly fence: number;
  readonly revision: number;
  readonly index: number;
}

function attemptId({ session, seq }: Attempt): string {
  return `${session.toHex()}/${seq}`;
}

/** Makes all copies serve, because a recovery may choose a frozen or staged one, whose transactions are not loaded. */
function loadTransactions(
  { store, prefix, machine }: LoadedGroup,
  position: Position,
): ReturnType<DataGroup['transactions']['open']> {
  const copies = [...machine.shards()].filter(({ state }) => state !== ShardState.absent);
  const epochs = new Map(copies.map(({ shard, epoch }) => [shard, epoch]));
  assignShards({ store: store.stateStore, prefix, hasher: store.hasher }, [], {
    ...position,
    epochs,
    depth: 0,
  });
  machine.load();
  return machine.transactions.open();
}

/** Returns undefined if none is open. The caller must discard the state transaction. */
export function reportTransactions(group: LoadedGroup): TransactionsReport | undefined {
  const { intents, decisions } = loadTransactions(group, { fence: HIGHEST, revision: HIGHEST, index: 0 });
  const named = [
    ...intents.map(({ home }) => home),
    ...decisions.flatMap(({ participants }) => participants),
  ];
  if (named.length === 0) return undefined;
  return {
    committed: decisions.map(({ attempt }) => attemptId(attempt)),
    lastShard: named.reduce((last, shard) => Math.max(last, shard)),
  };
}

/** Installs the intents of the committed attempts, aborts the others, and drops all decisions. */
export function settleTransactions(
  group: LoadedGroup,
  committed: ReadonlySet<string>,
  position: Position,
): void {
  const { intents, decisions } = loadTransactions(group, position);
  const commands = [
    ...intents.map(({ shard, attempt }) => ({
      shard,
      op: Op.resolve,
      attempt,
      commits: committed.has(attemptId(attempt)),
    })),
    ...decisions.map(({ shard, attempt }) => ({ shard, op: Op.dropDecision, attempt })),
  ];
  for (const { shard, ...command } of commands) {
    const value = encodeTransactionCommand(command);
    group.machine.apply(position.index, recoveryEntry([{ op: command.op, shard, value }]), undefined);
  }
  group.machine.flush();
}
