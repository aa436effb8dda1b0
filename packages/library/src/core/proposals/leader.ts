import { putU53 } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { LogClock } from '@flotilla/store/internal/log-clock';
import { machineOf, type NodeContext } from '../context.ts';
import { ENTRY_TIME_OFFSET, entryMessage } from '../formats.ts';
import type { MemberVersions } from '../members/member-versions.ts';

const RAISE_RETRY_MS = 1_000;
const TIME_LEAD_WARNING_MS = 10_000;

/** Entries without commands pass a full disk, so that members can be replaced. */
export function isAllowedOnFullDisk(data: Uint8Array): boolean {
  const { body } = entryMessage.decode(data);
  return body.kind !== 'commands' || body.commands.length === 0;
}

/** Appends entries while this node leads. It assigns their time, and raises the cluster's versions. */
export class Leader {
  readonly #context: NodeContext;
  readonly #versions: MemberVersions;
  readonly #clock: LogClock;
  #raiseAtMs = 0;

  constructor(context: NodeContext, versions: MemberVersions) {
    this.#context = context;
    this.#versions = versions;
    this.#clock = new LogClock(context.ports.clock, context.ports.links);
  }

  /** Also runs on followers, which must know the members' clocks and versions when they take over. */
  tick(): void {
    const replica = this.#context.replica();
    if (replica === undefined) return;
    this.#clock.observe(
      replica.members.map(({ storeId }) => storeId).filter((id) => id !== this.#context.id),
    );
    this.#clock.advanceTo(machineOf(replica).record.timeMs);
    this.#raise(replica, false);
  }

  /**
   * Appends an entry, whose bytes it takes over. The proposer learns the outcome from its own apply, so only a refusal is
   * reported. Its reason is empty if this node does not lead.
   */
  propose(replica: Replica, data: Uint8Array, refused: (why: string) => void): void {
    const isFirst = machineOf(replica).history.lastIndex === 0;
    this.#raise(replica, isFirst);
    // Until it has applied its log, a leader does not know whether the cluster is new.
    if (isFirst && !replica.isServing) refused('');
    else this.#append(replica, data, refused);
  }

  clockWarnings(): string[] {
    const { isTrusted, aheadMs, logLeadMs } = this.#clock;
    if (!isTrusted)
      return [
        `the clock of this node is ${aheadMs > 0 ? 'ahead of' : 'behind'} the others: check the clocks`,
      ];
    if (logLeadMs < TIME_LEAD_WARNING_MS) return [];
    const minutes = Math.ceil(logLeadMs / 60_000);
    return [
      `timeMs is up to ${minutes} min ahead of the clocks, and advances more slowly until they catch up`,
    ];
  }

  #raise(replica: Replica, isForFirstCommand: boolean): void {
    const versions = this.#versions.nextRaise(replica, isForFirstCommand);
    if (versions === undefined || !replica.isServing) return;
    if (!isForFirstCommand && this.#context.now() < this.#raiseAtMs) return;
    this.#raiseAtMs = this.#context.now() + RAISE_RETRY_MS;
    const data = entryMessage.encode({
      timeMs: 0,
      raftId: replica.raftId,
      body: { kind: 'raise', versions },
    });
    this.#append(replica, data, () => {});
  }

  #append(replica: Replica, data: Uint8Array, refused: (why: string) => void): void {
    this.#context.host.propose(replica, {
      data,
      spares: () => isAllowedOnFullDisk(data),
      prepare: () => putU53(data, ENTRY_TIME_OFFSET, this.#clock.nowMs()),
      out: () => undefined,
      applied: () => {},
      lost: () => {},
      refused: (refusal) => refused(refusal.kind === 'overloaded' ? refusal.what : ''),
    });
  }
}
