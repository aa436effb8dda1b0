import type { Replica } from '@flotilla/host';
import { MemberDriver } from '@flotilla/store/members';
import { incomingReplica } from '@flotilla/wire';
import type { Call } from '../calls.ts';
import { GROUP, machineOf, type NodeContext } from '../context.ts';
import { RaftError } from '../errors.ts';
import { FIRST_VERSIONS, type MemberRequest } from '../formats.ts';
import { DEFAULT_TIMEOUT_MS } from '../limits.ts';
import type { Session } from '../proposals/session.ts';
import type { MemberAnswer } from '../state/roster.ts';
import { upgradeAdvice } from '../versions.ts';
import type { Promotion } from './promotion.ts';
import type { Reports } from './reports.ts';
import { describeUnreachable, hasFailed } from './unreachable.ts';

/** A change that has been unable to proceed for this long yields to another request. */
const STALLED_MS = 10_000;

interface Operation {
  readonly kind: 'add' | 'remove';
  readonly id: string;
  readonly call: Call;
  /** When the node to add was last connected, or the operation began. */
  seenAtMs: number;
  isAsking: boolean;
  /** Whether a request may have taken effect without this node seeing the answer. */
  hasLostAnswer: boolean;
  /** The last answer that named a change. The operation waits until that change ends. */
  awaited?: Extract<MemberAnswer, { changeId: number }>;
}

/** Adds, removes and replaces members, one at a time. Requests go through the log, so any node can make them. */
export class MemberChanges {
  readonly #context: NodeContext;
  readonly #session: Session;
  readonly #reports: Reports;
  readonly #promotion: Promotion;
  readonly #driver: MemberDriver;
  #operations: Operation[] = [];
  /** The pending change, and when it was last able to proceed. */
  #watched = { changeId: 0, activeAtMs: 0 };
  #addressVersion = 0;
  /** The last learner for which the state was flushed. */
  #flushedFor = 0;

  constructor(context: NodeContext, session: Session, reports: Reports, promotion: Promotion) {
    this.#promotion = promotion;
    this.#context = context;
    this.#session = session;
    this.#reports = reports;
    this.#driver = new MemberDriver({
      storeId: context.id,
      incarnation: context.incarnation,
      host: context.host,
      log: context.ports.log,
      now: context.now,
      config: () => {
        const replica = context.replica();
        const change = replica && machineOf(replica).roster.change;
        return { controller: { ...GROUP, replicas: [], change }, groups: [] };
      },
      command: ({ kind, id }) => this.#notify(kind === 'membersFailed' ? 'cancel' : 'finish', id),
      mayRestartRebuild: () => true,
      mayPromote: (leader, change) => promotion.isAllowed(leader, change),
    });
  }

  /** The nodes that are to be added, and need a connection. */
  get candidates(): readonly string[] {
    return this.#operations.filter(({ kind }) => kind === 'add').map(({ id }) => id);
  }

  add(id: string, address: string, call: Call): void {
    const { links, clock } = this.#context.ports;
    // The version must exceed that of an earlier call, whose address may have been wrong.
    this.#addressVersion = Math.max(this.#addressVersion + 1, Math.floor(clock.wallMs() / 1_000));
    if (id !== this.#context.id && !links.isUp(id)) links.learn(id, address, this.#addressVersion);
    this.#begin('add', id, call);
  }

  remove(id: string, call: Call): void {
    this.#begin('remove', id, call);
  }

  /** Called when this node has been removed, which it may not learn from its own log. */
  onRemoved(): void {
    for (const { kind, id, call } of this.#operations)
      if (kind === 'remove' && id === this.#context.id) call.resolve();
  }

  tick(): void {
    this.#operations = this.#operations.filter(({ call }) => !call.isDone);
    const replica = this.#context.replica();
    if (replica === undefined) return;
    this.#driver.tick();
    this.#watchChange(replica);
    if (replica.isServing) {
      this.#replaceEmptyMembers(replica);
      this.#prepareSnapshot(replica);
    }
    for (const operation of this.#operations) if (!operation.isAsking) this.#advance(replica, operation);
  }

  #begin(kind: Operation['kind'], id: string, call: Call): void {
    const seenAtMs = this.#context.now();
    this.#operations.push({ kind, id, call, seenAtMs, isAsking: false, hasLostAnswer: false });
  }

  #watchChange(replica: Replica): void {
    const { change } = machineOf(replica).roster;
    if (change === undefined) return;
    const incoming = incomingReplica(change);
    const isActive =
      incoming !== undefined &&
      !this.#promotion.isBlocked(incoming.storeId) &&
      (incoming.raftId === replica.raftId ||
        incoming.raftId === this.#reports.received.get(incoming.storeId)?.replica?.raftId);
    if (isActive || change.id !== this.#watched.changeId)
      this.#watched = { changeId: change.id, activeAtMs: this.#context.now() };
  }

  /** A snapshot comes from the durable state and must list its receiver. The next regular flush may be seconds away. */
  #prepareSnapshot(replica: Replica): void {
    const [learner] = replica.confState.learners;
    if (learner === undefined || learner === this.#flushedFor) return;
    this.#flushedFor = learner;
    this.#context.host.flushState();
  }

  /** Starts the replacement of each member that has returned with an empty directory. */
  #replaceEmptyMembers(replica: Replica): void {
    for (const [id, report] of this.#reports.received) {
      const { incarnation } = report;
      const places = replica.members.filter(({ storeId }) => storeId === id);
      if (report.replica !== undefined || places.length === 0 || this.candidates.includes(id)) continue;
      if (places.some(({ storeIncarnation }) => storeIncarnation === incarnation)) continue;
      this.#context.ports.log.log('info', 'member-replacing', { id, incarnation });
      this.#begin(
        'add',
        id,
        this.#context.openCall(() => {}),
      );
    }
  }

  #advance(replica: Replica, operation: Operation): void {
    const { awaited } = operation;
    const { change } = machineOf(replica).roster;
    if (awaited !== undefined && awaited.changeId === change?.id) {
      const isStalled = this.#context.now() - this.#watched.activeAtMs > STALLED_MS;
      if (awaited.kind === 'busy' && isStalled && !change.cancelling)
        this.#ask(operation, { kind: 'cancel', changeId: change.id });
      else if (awaited.kind === 'pending' && operation.kind === 'add') this.#checkAddition(operation);
    } else if (awaited?.kind === 'pending') {
      this.#conclude(replica, operation);
    } else {
      const request = this.#requestOf(replica, operation);
      if (request !== undefined) this.#ask(operation, request);
    }
  }

  /** Ends a call that would wait in vain. Its change continues if the node is corrected. */
  #checkAddition({ id, call }: Operation): void {
    const { links } = this.#context.ports;
    let why: string;
    if (this.#promotion.isBlocked(id))
      why = `node ${id}, because the states of the nodes differ: see status().problem on each`;
    else if (hasFailed(links, id))
      why = `${describeUnreachable(links, id)}: correct that node and open it again`;
    else return;
    call.reject(new RaftError('FLOTILLA_MEMBERSHIP', `cannot add ${why}`, { outcome: 'unknown' }));
  }

  /** Reports the result of the operation's change, which has ended. */
  #conclude({ members }: Replica, { kind, id, call }: Operation): void {
    const member = members.find(({ storeId }) => storeId === id);
    const { incarnation = member?.storeIncarnation } = this.#reports.received.get(id) ?? {};
    const isDone =
      kind === 'remove'
        ? member === undefined
        : member !== undefined && member.storeIncarnation === incarnation;
    if (isDone) call.resolve();
    else
      call.reject(
        refusal(`the change of node ${id} made no progress and was cancelled: check the nodes and try again`),
      );
  }

  #requestOf(replica: Replica, operation: Operation): MemberRequest | undefined {
    const { id: ownId, incarnation, now, ports } = this.#context;
    const { kind, id, call } = operation;
    if (kind === 'remove') return { kind, id };
    if (id === ownId) return { kind, id, incarnation, isEmpty: false };
    const report = this.#reports.received.get(id);
    if (report !== undefined) {
      operation.seenAtMs = now();
      const upgrade = upgradeAdvice(report.supported ?? FIRST_VERSIONS, machineOf(replica).versions);
      // The rebuild of a member has no caller to tell. That node stops with the same advice when it gets the state.
      if (upgrade === undefined || replica.membership.raftIdOn(id) !== undefined)
        return { kind, id, incarnation: report.incarnation, isEmpty: report.replica === undefined };
      call.reject(
        new RaftError('FLOTILLA_MEMBERSHIP', `cannot add node ${id}: ${upgrade}`, { outcome: call.outcome }),
      );
      return undefined;
    }
    if (now() - operation.seenAtMs < DEFAULT_TIMEOUT_MS) return undefined;
    const advice = 'open it first, with an empty data directory, join: true and a member among its peers';
    const message = `cannot add ${describeUnreachable(ports.links, id)}: ${advice}`;
    call.reject(new RaftError('FLOTILLA_MEMBERSHIP', message, { outcome: call.outcome }));
    return undefined;
  }

  #ask(operation: Operation, request: MemberRequest): void {
    operation.isAsking = true;
    operation.call.outcome = 'unknown';
    const call = this.#context.openCall((settled) => {
      operation.isAsking = false;
      if (request.kind === 'cancel') return;
      if (settled.isOk) this.#answered(operation, settled.value as MemberAnswer);
      else operation.hasLostAnswer = true;
    });
    this.#session.submit(request, call);
  }

  #answered(operation: Operation, answer: MemberAnswer): void {
    const { id, call, hasLostAnswer, awaited } = operation;
    if ('changeId' in answer) operation.awaited = answer;
    else if (answer.kind === 'refused') call.reject(refusal(answer.why));
    else if (answer.kind === 'done' || hasLostAnswer || awaited !== undefined) call.resolve();
    else call.reject(refusal(`node ${id} is not a member: status() lists them`));
  }

  #notify(kind: 'cancel' | 'finish', changeId: number): void {
    this.#session.submit(
      { kind, changeId },
      this.#context.openCall(() => {}),
    );
  }
}

function refusal(message: string): RaftError {
  return new RaftError('FLOTILLA_MEMBERSHIP', message);
}
