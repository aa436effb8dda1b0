import type { Replica } from '@flotilla/host';
import { incomingReplica, type ReplicaPlace } from '@flotilla/wire';
import type { MemberProgress, ServiceStatus } from '../api.ts';
import { isVoter, machineOf, type NodeContext } from './context.ts';
import type { DivergenceCheck } from './divergence.ts';
import { FIRST_VERSIONS } from './formats.ts';
import type { Bootstrap } from './members/bootstrap.ts';
import type { Reports } from './members/reports.ts';
import { describeUnreachable, foreignNodes } from './members/unreachable.ts';
import type { Session } from './proposals/session.ts';

interface Sources {
  readonly reports: Reports;
  readonly bootstrap: Bootstrap;
  readonly divergence: DivergenceCheck;
  readonly session: Session;
  /** The warnings of the other components. */
  readonly warnings: () => readonly string[];
}

/** Describes the state of a running node, and what its operator should do. */
export class Health {
  readonly #context: NodeContext;
  readonly #sources: Sources;
  #loggedProblem: string | undefined;
  #loggedWarnings: readonly string[] = [];

  constructor(context: NodeContext, sources: Sources) {
    this.#context = context;
    this.#sources = sources;
  }

  status(): ServiceStatus {
    const replica = this.#context.replica();
    return {
      id: this.#context.id,
      clusterId: this.#context.clusterId() || undefined,
      role: roleOf(replica),
      leader: replica?.leaderStore(),
      term: replica?.raft.term ?? 0,
      appliedIndex: replica === undefined ? 0 : machineOf(replica).history.lastIndex,
      ...(replica === undefined ? FIRST_VERSIONS : machineOf(replica).versions),
      members: replica === undefined ? [] : this.#members(replica),
      change: replica && changeOf(replica),
      problem: this.problem(),
      warnings: this.warnings(),
    };
  }

  /** Whether the node votes, and can be trusted. A minority of foreign nodes must not take a cluster out of service. */
  isReady(): boolean {
    const replica = this.#context.replica();
    if (replica === undefined || !isVoter(replica, replica.raftId)) return false;
    if (machineOf(replica).roster.change?.add.raftId === replica.raftId) return false;
    if (this.#sources.divergence.verdict !== undefined) return false;
    return foreignNodes(this.#context.ports.links).length < replica.confState.voters.length;
  }

  problem(): string | undefined {
    const problems = [this.#unavailability(), this.#foreignCluster()];
    return problems.filter((each) => each !== undefined).join('; ') || undefined;
  }

  warnings(): readonly string[] {
    const { id, peerIds, mayFound } = this.#context;
    const warnings = [...this.#sources.warnings()];
    const replica = this.#context.replica();
    if (replica !== undefined) warnings.push(...machineOf(replica).warnings);
    const members = newestPlaces(replica).map(({ storeId }) => storeId);
    const listed = members.filter((member) => member === id || peerIds.includes(member));
    if (mayFound && (peerIds[0] ?? id) === id && listed.length > 0 && 2 * listed.length <= members.length) {
      warnings.push(
        'the option peers lists no majority of the members, so this node could found a second cluster after losing ' +
          'its disk: open it with join: true',
      );
    }
    if (members.length === 1 && members[0] === id && peerIds.length > 1) {
      warnings.push(
        `node ${id} is the only member, so the state has only one copy: call addMember for the other nodes in peers, ` +
          'or open it without them',
      );
    }
    const ofChange = replica && this.#waitingChange(replica);
    if (ofChange !== undefined) warnings.push(ofChange);
    return warnings;
  }

  /** Logs the problem if it is new since the last call. */
  logProblem(): void {
    const problem = this.problem();
    if (problem !== undefined && problem !== this.#loggedProblem)
      this.#context.ports.log.log('warn', 'node-unavailable', { problem });
    this.#loggedProblem = problem;
  }

  /** Logs the warnings that are new since the last call. */
  logWarnings(): void {
    const warnings = this.warnings();
    for (const warning of warnings)
      if (!this.#loggedWarnings.includes(warning))
        this.#context.ports.log.log('warn', 'node-warning', { warning });
    this.#loggedWarnings = warnings;
  }

  #members(replica: Replica): readonly MemberProgress[] {
    const { id, peerIds, host, ports } = this.#context;
    const places = newestPlaces(replica);
    const indexes = places.map((place) => this.#appliedIndexOf(replica, place));
    const highest = Math.max(...indexes.map((index) => index ?? 0));
    return places.map(({ storeId, raftId, storeIncarnation }, at) => {
      const index = indexes[at];
      return {
        id: storeId,
        address: peerIds.length === 0 ? undefined : ports.links.addressOf(storeId),
        isVoter: isVoter(replica, raftId),
        isConnected: storeId === id || host.peer(storeId)?.incarnation === storeIncarnation,
        lag: index === undefined ? undefined : highest - index,
      };
    });
  }

  #appliedIndexOf(replica: Replica, { storeId, raftId }: ReplicaPlace): number | undefined {
    if (raftId === replica.raftId) return machineOf(replica).history.lastIndex;
    const reported = this.#sources.reports.received.get(storeId)?.replica;
    if (reported?.raftId !== raftId) return undefined;
    return reported.digests.firstIndex + reported.digests.digests.length / 4 - 1;
  }

  /** An addition or a rebuild needs its new node. A removal needs a majority of the remaining members. */
  #waitingChange(replica: Replica): string | undefined {
    const change = changeOf(replica);
    if (change === undefined) return undefined;
    const { adding, removing } = change;
    const remaining = replica.members.map(({ storeId }) => storeId).filter((id) => id !== removing);
    const needed = adding === undefined ? remaining : [adding];
    const missing = this.#missing(needed);
    if (2 * missing.length < needed.length) return undefined;
    return `a change of the members waits, because there is ${missing.join(' and ')}: start that node, or remove it`;
  }

  #unavailability(): string | undefined {
    const { divergence, session, bootstrap, reports } = this.#sources;
    const { host, peerIds } = this.#context;
    const replica = this.#context.replica();
    if (divergence.verdict !== undefined) return divergence.verdict.error.message;
    if (replica === undefined) {
      const need = bootstrap.obstacle() ?? 'a new cluster forms once all its peers are connected';
      return [need, ...this.#missing(peerIds)].join('; ');
    }
    if (replica.leaderStore() !== undefined) return session.refusal;
    const members = reports.newestView()?.members ?? [];
    // Until a rebuild ends, an election counts the node's former place, which comes first.
    const places = members.filter(
      (place) =>
        place === members.find(({ storeId }) => storeId === place.storeId) &&
        !replica.confState.learners.includes(place.raftId),
    );
    const emptied = places.filter(
      ({ storeId, storeIncarnation }) =>
        (host.peer(storeId)?.incarnation ?? storeIncarnation) !== storeIncarnation,
    );
    const reasons = [
      'there is no leader, and an election needs a majority of the members',
      ...this.#missing(places.map(({ storeId }) => storeId)),
      ...emptied.map(({ storeId }) => `node ${storeId} has a new data directory, and cannot vote`),
    ];
    if (2 * emptied.length >= places.length)
      reasons.push(
        'if their former directories are lost, stop all nodes and use recoverRaft on a remaining one',
      );
    return reasons.join('; ');
  }

  #missing(ids: readonly string[]): readonly string[] {
    const { id, ports } = this.#context;
    return ids
      .filter((each) => each !== id && !ports.links.isUp(each))
      .map((each) => `no connection to ${describeUnreachable(ports.links, each)}`);
  }

  #foreignCluster(): string | undefined {
    const { links } = this.#context.ports;
    const foreign = foreignNodes(links).map((id) => `${id} (${links.addressOf(id)})`);
    if (foreign.length === 0) return undefined;
    return (
      `another cluster, with a state of its own, answers at the address of node ${foreign.join(' and of node ')}: ` +
      'check the addresses in peers. If they are right, choose the cluster to keep. Stop each node of the others, move ' +
      'its data directory away, open it with join: true, and call addMember'
    );
  }
}

/** One place per node. A node that is being rebuilt has two. */
function newestPlaces(replica: Replica | undefined): readonly ReplicaPlace[] {
  return [...new Map(replica?.members.map((place) => [place.storeId, place])).values()];
}

function changeOf(replica: Replica): ServiceStatus['change'] {
  const { change } = machineOf(replica).roster;
  return change && { adding: incomingReplica(change)?.storeId, removing: replica.storeOf(change.remove) };
}

function roleOf(replica: Replica | undefined): ServiceStatus['role'] {
  if (replica === undefined || !isVoter(replica, replica.raftId)) return 'joining';
  const { role } = replica.raft;
  return role === 'pre-candidate' ? 'candidate' : role;
}
