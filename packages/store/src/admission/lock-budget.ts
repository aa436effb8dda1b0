import { intentMemoryOf, type LockGate, waiterMemoryOf } from '@flotilla/kv';
import { type Command, Op, type Prepare, type Reserve } from '@flotilla/wire';
import type { DataReplica } from '../node/data-replicas.ts';
import type { GroupShares } from '../node/group-shares.ts';

/** The locks of the largest transaction. */
const TRANSACTION_BYTES = 16_777_216;

/** What the leader of a group has proposed and not applied. */
interface Proposed {
  intentBytes: number;
  waiterBytes: number;
  /** The lowest priority since `intentBytes` was 0. */
  oldest: number;
}

/** Keeps the intents, the reservations and the lock waiters of each led group within the group's memory. */
export class LockBudget {
  /** Of all batches in flight. */
  claimedBytes = 0;
  readonly shares: GroupShares;
  readonly logTime: () => number;
  readonly #proposed = new WeakMap<DataReplica, Proposed>();

  constructor(shares: GroupShares, logTime: () => number) {
    this.shares = shares;
    this.logTime = logTime;
  }

  proposedIn(replica: DataReplica): Proposed {
    let proposed = this.#proposed.get(replica);
    if (proposed === undefined) {
      proposed = { intentBytes: 0, waiterBytes: 0, oldest: Number.POSITIVE_INFINITY };
      this.#proposed.set(replica, proposed);
    }
    return proposed;
  }
}

/** The memory for the locks of one batch. It must be released when the batch has an outcome. */
export class LockClaim implements LockGate {
  readonly #budget: LockBudget;
  readonly #replica: DataReplica;
  #intentBytes = 0;
  #waiterBytes = 0;
  /** The applied state, measured when the first command needs it. */
  #appliedIntentBytes: number | undefined;
  #appliedWaiterBytes: number | undefined;
  #holders: Holders | undefined;

  constructor(budget: LockBudget, replica: DataReplica) {
    this.#budget = budget;
    this.#replica = replica;
  }

  /**
   * The intents of one home may take no more than remains free. Those of a home without a quorum stay, and thus leave room for
   * the others. The oldest transaction may exceed the share, so that a large one can finish, as can one of many that each have some intents.
   */
  admitsLocks(command: Prepare | Reserve): boolean {
    const { part, priority } = command;
    // Such a command ends a reservation.
    if (command.op === Op.reserve && part.checks.length === 0) return true;
    const budget = this.#budget;
    const proposed = budget.proposedIn(this.#replica);
    this.#appliedIntentBytes ??= this.#replica.machine.transactionMemory(budget.logTime());
    const usedBytes = this.#appliedIntentBytes + proposed.intentBytes;
    const freeBytes = budget.shares.of(this.#replica).intents - usedBytes;
    if (usedBytes > freeBytes) {
      this.#holders ??= holdersIn(this.#replica);
      const { bytesByHome, oldest } = this.#holders;
      const heldBytes = command.op === Op.prepare ? (bytesByHome.get(command.home) ?? 0) : 0;
      const isOldest = priority <= Math.min(oldest, proposed.oldest);
      if (isOldest ? freeBytes < -TRANSACTION_BYTES : heldBytes > freeBytes) return false;
    }
    const bytes = intentMemoryOf(part);
    this.#intentBytes += bytes;
    budget.claimedBytes += bytes;
    proposed.intentBytes += bytes;
    proposed.oldest = Math.min(proposed.oldest, priority);
    return true;
  }

  admitsWaiter(command: Command): boolean {
    const { locks } = this.#replica.machine;
    if (locks.knows(command)) return true;
    const budget = this.#budget;
    const proposed = budget.proposedIn(this.#replica);
    this.#appliedWaiterBytes ??= locks.memoryBytes;
    if (this.#appliedWaiterBytes + proposed.waiterBytes >= budget.shares.of(this.#replica).waiters)
      return false;
    const bytes = waiterMemoryOf(command.key, 1);
    this.#waiterBytes += bytes;
    budget.claimedBytes += bytes;
    proposed.waiterBytes += bytes;
    return true;
  }

  release(): void {
    if (this.#intentBytes + this.#waiterBytes === 0) return;
    const proposed = this.#budget.proposedIn(this.#replica);
    this.#budget.claimedBytes -= this.#intentBytes + this.#waiterBytes;
    proposed.intentBytes -= this.#intentBytes;
    proposed.waiterBytes -= this.#waiterBytes;
    if (proposed.intentBytes === 0) proposed.oldest = Number.POSITIVE_INFINITY;
  }
}

interface Holders {
  readonly bytesByHome: ReadonlyMap<number, number>;
  /** The lowest priority. */
  readonly oldest: number;
}

function holdersIn({ machine }: DataReplica): Holders {
  const bytesByHome = new Map<number, number>();
  let oldest = Number.POSITIVE_INFINITY;
  for (const { home, priority, memoryBytes } of machine.transactions.open().intents) {
    bytesByHome.set(home, (bytesByHome.get(home) ?? 0) + memoryBytes);
    oldest = Math.min(oldest, priority);
  }
  return { bytesByHome, oldest };
}
