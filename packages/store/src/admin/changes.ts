import { DecodeError, type StoreId } from '@flotilla/base';
import {
  type CompactCommand,
  type ControllerCommand,
  type ControllerGroup,
  decodeControllerResponse,
  encodeControllerEntry,
  encodeLoads,
  entryFormatOf,
  groupOf,
  movesBetween,
  type PlannedMove,
  type Preview,
  type RepairCommand,
  type Replacement,
  replacementsAhead,
  stampControllerEntry,
} from '@flotilla/controller';
import type { Host, Replica } from '@flotilla/host';
import type { ControlCodec, ControlValue, LogSink } from '@flotilla/ports';
import {
  type AdminReply,
  type AdminRequest,
  type ChangeResult,
  clusterFormat,
  type GroupRecord,
  PLAN_MOVES_MAX,
  policyExtensionNames,
  supports,
} from '@flotilla/wire';
import { type ProposalOutcome, propose } from '../calls/propose.ts';
import { doublingEstimate, doublingProblem } from '../doubling/doubling-check.ts';
import { sourcesWithSpike } from '../history/spikes.ts';
import { type LearnerRequest, learnerRemovalProblem } from './learners-check.ts';
import { makeMovePlan, shardLoads } from './moves/move-plan.ts';
import type { Relay } from './relay.ts';
import { downTargetWarning, replaceProblem } from './replace-check.ts';
import { setReplicasProblem, unavailableMembers } from './replicas-check.ts';
import { failure, type Respond, success } from './replies.ts';
import type { StoreReport } from './status/report.ts';

/** Controller commands that only stores may send. */
export type InternalCommand = Extract<
  ControllerCommand,
  {
    kind:
      | 'registerStore'
      | 'found'
      | 'setFormat'
      | 'done'
      | 'cancelled'
      | 'tooLate'
      | 'groupSplit'
      | 'membersChanged'
      | 'membersUnchanged'
      | 'membersFailed';
  }
>;

/** Client requests that become controller commands. */
export type ChangeRequest = Extract<
  AdminRequest,
  {
    method:
      | 'join'
      | 'leave'
      | 'move'
      | 'rebalance'
      | 'doubleShards'
      | 'pause'
      | 'resume'
      | 'cancel'
      | 'policy'
      | 'forget'
      | 'setReplicas'
      | 'setLearners'
      | 'setPlacement'
      | 'recordBackup'
      | 'changeAuth'
      | MembersMethod;
  }
>;

/** Methods that change replicas rather than shards. */
type MembersMethod = 'replace' | 'cancelReplace' | 'drain' | 'undrain';

type Reports = ReadonlyMap<StoreId, StoreReport>;

export interface ChangesOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly codec: ControlCodec;
  readonly relay: Relay;
  readonly log: LogSink;
  readonly stampFor: (replica: Replica) => number;
  /** Surveys all stores. The map contains those that responded. */
  readonly reports: (done: (reports: Reports) => void) => void;
}

/** Executes or previews cluster changes on the controller's leader. */
export class Changes {
  readonly #options: ChangesOptions;

  constructor(options: ChangesOptions) {
    this.#options = options;
  }

  request(request: ChangeRequest, author: string, hops: number, reply: Respond): void {
    const { relay } = this.#options;
    if (this.#leader() === undefined) {
      relay.toLeader(0, { ...request, author } as unknown as ControlValue, hops, reply);
      return;
    }
    if (request.method === 'replace') {
      this.#replace(request, author, reply);
      return;
    }
    if (request.method === 'setReplicas') {
      this.#setReplicas(request, author, reply);
      return;
    }
    if (request.method === 'doubleShards') {
      this.#doubleShards(request, author, reply);
      return;
    }
    if (request.method === 'forget') {
      this.#forget(request, author, reply);
      return;
    }
    if (request.method === 'drain' || request.method === 'setLearners') {
      this.#drainOrSetLearners(request, author, reply);
      return;
    }
    if (request.method !== 'rebalance') {
      this.#execute(request, commandOf(request), author, undefined, reply);
      return;
    }
    this.#options.reports((reports) => {
      const replica = this.#leader();
      if (replica === undefined) {
        reply(leaderChanged('its leader just changed'));
        return;
      }
      this.#execute(request, rebalanceCommand(replica, reports), author, reports, reply);
    });
  }

  #drainOrSetLearners(
    request: Extract<ChangeRequest, { method: 'drain' | 'setLearners' }>,
    author: string,
    reply: Respond,
  ): void {
    this.#options.reports((reports) => {
      const replica = this.#leader();
      const problem =
        replica?.isServing === true
          ? this.#learnerProblem(replica, request, reports)
          : leaderChanged('its leader just changed');
      if (problem !== undefined) reply(problem);
      else this.#execute(request, commandOf(request), author, reports, reply);
    });
  }

  #learnerProblem(replica: Replica, request: LearnerRequest, reports: Reports): AdminReply | undefined {
    if (this.#isRetry(replica, request)) return undefined;
    return learnerRemovalProblem(machineOf(replica).config, request, {
      reports,
      isConnected: this.#isConnected,
    });
  }

  #replace(request: Extract<ChangeRequest, { method: 'replace' }>, author: string, reply: Respond): void {
    const { gid, from, to } = request.params;
    const recordOf = (replica: Replica | undefined): GroupRecord | undefined =>
      replica === undefined ? undefined : groupOf(machineOf(replica).config, gid);
    // Read before the survey, because the reports would not describe a replica that is created during it.
    const outgoing = recordOf(this.#leader())?.replicas.find((place) => place.storeId === from);
    this.#options.reports((reports) => {
      const replica = this.#leader();
      // Until it has applied earlier terms, a leader could mistake a retry for a new request and reject it.
      if (replica?.isServing !== true) {
        reply(leaderChanged('its leader just changed'));
        return;
      }
      // Skip the checks for a retry: the group is either mid-change, or the controller has the stored result.
      const isOpen = recordOf(replica)?.change !== undefined;
      const isChecked = !isOpen && !this.#isRetry(replica, request);
      const { config } = machineOf(replica);
      const problem =
        this.#learnerProblem(replica, request, reports) ??
        (isChecked ? replaceProblem(config, reports, this.#isConnected, request.params) : undefined);
      if (problem !== undefined) {
        reply(problem);
        return;
      }
      // The change that is open now may have ended by the time this command is applied.
      const damaged = isChecked && from === to ? outgoing?.raftId : undefined;
      this.#execute(request, { kind: 'replace', gid, from, to, damaged }, author, undefined, reply);
    });
  }

  #setReplicas(
    request: Extract<ChangeRequest, { method: 'setReplicas' }>,
    author: string,
    reply: Respond,
  ): void {
    const { gid, stores } = request.params;
    this.#options.reports((reports) => {
      const replica = this.#leader();
      if (replica?.isServing !== true) {
        reply(leaderChanged('its leader just changed'));
        return;
      }
      const { config } = machineOf(replica);
      const group = groupOf(config, gid);
      const states = { reports, isConnected: this.#isConnected };
      const isChecked = group !== undefined && !this.#isRetry(replica, request);
      const problem = isChecked ? setReplicasProblem(config, group, stores, states) : undefined;
      const unavailable = isChecked ? unavailableMembers(group, states) : [];
      if (problem !== undefined) reply(problem);
      else this.#execute(request, { kind: 'setReplicas', gid, stores, unavailable }, author, reports, reply);
    });
  }

  #doubleShards(
    request: Extract<ChangeRequest, { method: 'doubleShards' }>,
    author: string,
    reply: Respond,
  ): void {
    this.#options.reports((reports) => {
      const replica = this.#leader();
      if (replica?.isServing !== true) {
        reply(leaderChanged('its leader just changed'));
        return;
      }
      const { config } = machineOf(replica);
      const command = commandOf(request);
      const { answer } = machineOf(replica).preview(command);
      const starts = answer.ok && answer.changed;
      const problem = starts ? doublingProblem(config, reports, request.params.force) : undefined;
      if (!supports(clusterFormat(config), 'doubling')) reply(notFinalized());
      // If it were proposed, it could succeed without the checks, behind an entry that ends the last move.
      else if (!answer.ok) reply(answer);
      else if (problem !== undefined) reply(problem);
      else if (starts && request.params.plan)
        reply(success({ ...answer, message: `${answer.message}\n${doublingEstimate(config, reports)}` }));
      else this.#execute(request, command, author, reports, reply);
    });
  }

  /** Proposes a repair only on the leader that decided it, because its observations mean nothing to another. */
  repair(command: RepairCommand): void {
    const replica = this.#leader();
    if (replica !== undefined)
      this.#propose(replica, command, '', `store ${this.#options.storeId}, by policy`, () => {});
  }

  /** Needs no request ID, because a retry finds the compaction in progress or harmlessly repeats it. */
  compact(command: CompactCommand, author: string, reply: Respond): void {
    const replica = this.#leader();
    if (replica === undefined) reply(leaderChanged('its leader just changed'));
    else this.#propose(replica, command, '', author, reply);
  }

  /** The store must be stopped first, or it would register again immediately and receive replicas. */
  #forget(request: Extract<ChangeRequest, { method: 'forget' }>, author: string, reply: Respond): void {
    const replica = this.#leader();
    if (replica?.isServing !== true) {
      reply(leaderChanged('its new leader is not ready yet'));
      return;
    }
    const { store } = request.params;
    const command = commandOf(request);
    const { answer } = machineOf(replica).preview(command);
    const isNew = !this.#isRetry(replica, request);
    if (isNew && answer.ok && answer.changed && this.#isConnected(store)) {
      const what = `store ${store} is still connected: stop it permanently first`;
      reply(failure('store-connected', `${what}, or it will rejoin immediately`));
    } else this.#execute(request, command, author, undefined, reply);
  }

  #isRetry(replica: Replica, { params }: ChangeRequest): boolean {
    return machineOf(replica).hasAnswered(params.requestId);
  }

  /** Handles a command from a store. The driver that sent it is responsible for retries. */
  internal(command: InternalCommand, author: string, hops: number, reply: Respond): void {
    const replica = this.#leader();
    if (replica !== undefined) {
      this.#propose(replica, command, '', author, reply);
      return;
    }
    const entry = encodeControllerEntry(this.#options.codec, command, '', author);
    this.#options.relay.toLeader(0, { internal: 'command', entry }, hops, reply);
  }

  /** Balances by load, if this store leads the controller group and anything would move. */
  balance(done: () => void): void {
    this.#options.reports((reports) => {
      const replica = this.#leader();
      if (replica === undefined || !replica.isServing) {
        done();
        return;
      }
      const command = rebalanceCommand(replica, reports);
      const { moves } = machineOf(replica).preview(command);
      const stores = sourcesWithSpike(moves, reports.values());
      if (stores.length > 0)
        this.#options.log.log('info', 'rebalance-deferred', { stores, why: 'load is above the forecast' });
      if (moves.length === 0 || stores.length > 0) done();
      else this.#propose(replica, command, '', `store ${this.#options.storeId}, by policy`, done);
    });
  }

  readonly #isConnected = (storeId: StoreId): boolean => this.#options.host.peer(storeId) !== undefined;

  #leader(): Replica | undefined {
    const replica = this.#options.host.replica(0);
    return replica?.isLeader === true ? replica : undefined;
  }

  #execute(
    request: ChangeRequest,
    command: ControllerCommand,
    author: string,
    reports: Reports | undefined,
    reply: Respond,
  ): void {
    const replica = this.#leader();
    if (replica === undefined) {
      reply(leaderChanged('its leader just changed'));
      return;
    }
    // An older binary could not apply the entry.
    if (entryFormatOf(command) > clusterFormat(machineOf(replica).config)) {
      reply(replica.isServing ? notFinalized() : leaderChanged('its new leader is not ready yet'));
      return;
    }
    const isRequested = replacementsFor(request);
    if ('plan' in request.params && request.params.plan) {
      this.#preview(replica, command, isRequested, reports, reply);
      return;
    }
    const { requestId } = request.params;
    this.#propose(replica, command, requestId, author, (answer) => {
      if (answer.ok && isRequested !== undefined) {
        const ahead = replacementsAhead(machineOf(replica).config);
        reply(this.#withReplicas(answer.result as ChangeResult, ahead.filter(isRequested), reports));
      } else if (!answer.ok || !('plan' in request.params)) reply(answer);
      else this.#withPlan(replica, answer.result as Omit<ChangeResult, 'plan'>, undefined, reports, reply);
    });
  }

  #preview(
    replica: Replica,
    command: ControllerCommand,
    isRequested: ReplacementFilter | undefined,
    reports: Reports | undefined,
    reply: Respond,
  ): void {
    if (!replica.isServing) {
      reply(leaderChanged('its new leader is not ready yet'));
      return;
    }
    const preview = machineOf(replica).preview(command);
    const { answer, after } = preview;
    if (answer.ok && isRequested !== undefined) {
      const ahead = answer.changed ? replacementsAhead(after) : [];
      reply(this.#withReplicas(answer, ahead.filter(isRequested), reports));
    } else if (answer.ok) this.#withPlan(replica, answer, preview, reports, reply);
    else reply(answer);
  }

  #withReplicas(
    { configNumber, changed, message }: Omit<ChangeResult, 'plan'>,
    replicas: readonly Replacement[],
    reports: Reports | undefined,
  ): AdminReply {
    const shown = replicas.slice(0, PLAN_MOVES_MAX).map(({ gid, from, to }) => ({ gid, from, to }));
    const warning = reports === undefined ? '' : downTargetWarning(replicas, reports, this.#isConnected);
    return success({ configNumber, changed, message: message + warning, replicas: shown });
  }

  /** `preview` is undefined for an applied change. The plan then comes from its config, even on a retry. */
  #withPlan(
    replica: Replica,
    result: Omit<ChangeResult, 'plan'>,
    preview: Preview | undefined,
    reports: Reports | undefined,
    reply: Respond,
  ): void {
    const machine = machineOf(replica);
    let planned: readonly PlannedMove[];
    try {
      planned = preview?.moves ?? (result.changed ? movesOf(machine, result.configNumber) : []);
    } catch (cause) {
      // This runs inside apply, so the host quarantines the replica. The next leader answers the retry.
      const what = 'the change was made, but the controller replica cannot read its plan';
      reply(failure('unknown-outcome', `${what}; retry with the same request id`, 'backoff'));
      throw cause;
    }
    const config = preview?.after ?? machine.config;
    const finish = (known: Reports): void => {
      reply(success({ ...result, plan: makeMovePlan(planned, { config, reports: known }) }));
    };
    if (reports !== undefined) finish(reports);
    // First assignments copy nothing, so no sizes are needed.
    else if (planned.every(({ from }) => from === 0)) finish(new Map());
    else this.#options.reports(finish);
  }

  #propose(
    replica: Replica,
    command: ControllerCommand,
    requestId: string,
    author: string,
    reply: Respond,
  ): void {
    const { codec } = this.#options;
    let entry: Uint8Array;
    try {
      entry = encodeControllerEntry(codec, command, requestId, author);
    } catch (cause) {
      if (!(cause instanceof DecodeError)) throw cause;
      reply(failure('bad-request', cause.message));
      return;
    }
    const settled = (outcome: ProposalOutcome): void => {
      if (outcome.kind === 'applied') {
        const response = decodeControllerResponse(codec, outcome.results);
        reply(response.ok ? success(response) : response);
      } else if (outcome.kind === 'lost') {
        const what = 'the controller lost its leader: the change may or may not have happened';
        reply(failure('unknown-outcome', `${what}; retry with the same request id`, 'backoff'));
      } else {
        reply(leaderChanged(outcome.kind === 'overloaded' ? outcome.what : 'its leader just changed'));
      }
    };
    propose(this.#options, replica, entry, settled, { stamp: stampControllerEntry });
  }
}

type ReplacementFilter = (replacement: Replacement) => boolean;

/** Returns a filter for the pending replacements that a request concerns; undefined for a shard request. */
function replacementsFor(request: ChangeRequest): ReplacementFilter | undefined {
  switch (request.method) {
    case 'replace':
    case 'cancelReplace':
      return ({ gid }) => gid === request.params.gid;
    case 'drain':
    case 'undrain':
      return ({ from }) => from === request.params.store;
    default:
      return undefined;
  }
}

function leaderChanged(why: string): AdminReply {
  return failure('no-leader', `the controller group cannot accept the change now: ${why}`, 'backoff');
}

export function notFinalized(): AdminReply {
  const advice = 'upgrade all stores, then run flotilla upgrade finalize';
  return failure('upgrade-not-finalized', `this change needs cluster format 2: ${advice}`);
}

function machineOf(replica: Replica): ControllerGroup {
  return replica.machine as ControllerGroup;
}

/** Returns the moves that this config started. */
function movesOf(machine: ControllerGroup, configNumber: number): readonly PlannedMove[] {
  const after = machine.configAt(configNumber);
  const before = machine.configAt(configNumber - 1);
  return after === undefined || before === undefined ? [] : movesBetween(before, after);
}

function rebalanceCommand(replica: Replica, reports: Reports): ControllerCommand {
  return { kind: 'rebalance', loads: encodeLoads(shardLoads(machineOf(replica).config, reports)) };
}

function commandOf(
  request: Exclude<ChangeRequest, { method: 'rebalance' | 'replace' | 'setReplicas' }>,
): ControllerCommand {
  const { method, params } = request;
  switch (method) {
    case 'join':
      return { kind: method, groups: params.groups };
    case 'leave':
      return { kind: method, gids: params.gids };
    case 'move':
      return { kind: method, shard: params.shard, gid: params.gid };
    case 'pause':
    case 'resume':
    case 'cancel':
      return { kind: method, moveId: params.moveId, shard: params.shard };
    case 'cancelReplace':
      return { kind: method, gid: params.gid };
    case 'drain':
    case 'undrain':
    case 'forget':
      return { kind: method, store: params.store };
    case 'setLearners':
      return { kind: method, gid: params.gid, stores: params.stores };
    case 'setPlacement':
      return { kind: method, scope: params.scope, policy: params.policy };
    case 'doubleShards':
      return { kind: method, from: params.from };
    case 'changeAuth':
      return { kind: method, change: params.change };
    case 'recordBackup':
      return { kind: method, id: params.id, timeMs: params.timeMs };
    case 'policy': {
      const { auto, moveBytesPerSecond, movesPerStore } = params;
      const set = policyExtensionNames.filter((name) => params[name] !== undefined);
      const extensions = Object.fromEntries(set.map((name) => [name, params[name]]));
      return {
        kind: method,
        auto,
        moveBytesPerSecond,
        movesPerStore,
        ...(set.length > 0 ? { extensions } : {}),
      };
    }
  }
}
