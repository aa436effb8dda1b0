import { type GroupName, sameGroup } from '@flotilla/base';
import type { Failpoints, Random } from '@flotilla/ports';
import type { GroupRecord } from '@flotilla/wire';
import { isDataReplica } from '../node/data-replicas.ts';
import { LeaderSearch } from './leader-search.ts';
import { PeerCall, type PeerCallContext, type PeerMethod, type ReplyCallback } from './peer-call.ts';
import { type ProposalContext, type ProposalOutcome, propose } from './propose.ts';

/** Maximum number of unsettled proposals that a store makes for its callers, per method. */
const OPEN_MAX = 1_024;

/** A request that asks the leader of a data group to propose an entry. The entry must be safe to repeat. */
export interface ProposalMethod<Request, Reply> extends PeerMethod<Request, Reply> {
  /** Before another store is tried. */
  readonly timeoutMs: number;
  readonly entryOf: (request: Request) => Uint8Array;
  readonly replyOf: (outcome: ProposalOutcome) => Reply;
  /** The reply of a store that does not lead the group. `leader` is a hint, or empty. */
  readonly notLeader: (leader: string) => Reply;
  /** Returns undefined for a final reply, and otherwise the hint. */
  readonly redirectOf: (reply: Reply) => string | undefined;
  /** The reply of a leader that has too many unsettled proposals, and the failpoint that forces it. */
  readonly overloaded: Reply;
  readonly overloadFailpoint?: Parameters<Failpoints['take']>[0];
}

/** Proposes entries to any data group through its leader, and proposes those of other stores to local groups. */
export class RemoteProposer<Request extends { readonly group: GroupName }, Reply> {
  readonly peerCall: PeerCall<Request, Reply>;
  readonly leaders: LeaderSearch;
  /** Unsettled proposals to local groups. */
  open = 0;
  readonly #context: PeerCallContext & ProposalContext;
  readonly #method: ProposalMethod<Request, Reply>;

  constructor(
    context: PeerCallContext & ProposalContext,
    random: Random,
    method: ProposalMethod<Request, Reply>,
  ) {
    this.#context = context;
    this.#method = method;
    this.leaders = new LeaderSearch(context);
    this.peerCall = new PeerCall(context, random, method, (request, respond) =>
      this.#serve(request, respond),
    );
  }

  /**
   * Sends a proposal to the leader of a group. The reply is undefined if no leader was found or none responded. The
   * entry may still be applied.
   */
  propose(request: Request & { readonly group: GroupRecord }, done: ReplyCallback<Reply>): void {
    const { timeoutMs, redirectOf } = this.#method;
    this.leaders.call<Reply>(request.group, {
      send: (storeId, settled) => this.peerCall.call(storeId, request, timeoutMs, settled),
      redirectOf,
      done,
    });
  }

  #serve(request: Request, respond: (reply: Reply) => void): void {
    const { host, failpoints } = this.#context;
    const { entryOf, replyOf, notLeader, overloaded, overloadFailpoint } = this.#method;
    const replica = host.replica(request.group.gid);
    if (!isDataReplica(replica) || !sameGroup(replica.group, request.group)) {
      respond(notLeader(''));
    } else if (!replica.isLeader) {
      respond(notLeader(replica.leaderStore() ?? ''));
    } else if (this.open >= OPEN_MAX || (overloadFailpoint && failpoints?.take(overloadFailpoint))) {
      respond(overloaded);
    } else {
      this.open++;
      // These entries free space, decide ownership or release locks, so a full disk must not block them.
      propose(this.#context, replica, entryOf(request), (outcome) => {
        this.open--;
        respond(replyOf(outcome));
      });
    }
  }
}
