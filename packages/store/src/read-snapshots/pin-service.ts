import { EMPTY_BYTES, prefixEnd, Reader, Writer } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import type { Pin } from '@flotilla/kv';
import { BackupStatus, backupLimits, FrameKind, writeBatchDenied } from '@flotilla/wire';
import {
  type PinReply,
  PinStep,
  type Positions,
  pinLimits,
  pinReply,
  pinRequest,
} from '@flotilla/wire/internal/read-snapshots';
import { checkRedirect } from '../auth/check-requests.ts';
import { StepCall } from '../instant/step-call.ts';
import { POINT_ATTEMPT, type WriteHolds } from '../instant/write-holds.ts';
import type { FeatureContext } from '../node/context.ts';
import type { ClientConnection } from '../rpc/client-connection.ts';
import { HoldBudget } from './hold-budget.ts';
import { keyOfPin, type PinName, type PinRegistry } from './pin-registry.ts';

/** A running hold is charged for its limit and mostly ends much earlier, so a client asks again soon. */
const RETRY_MS_MAX = 100;

export interface PinServiceOptions extends FeatureContext {
  readonly logTime: () => number;
  readonly holds: WriteHolds;
  readonly pins: PinRegistry;
}

interface Step {
  readonly call: StepCall;
  readonly name: PinName;
  readonly prefixes: readonly Uint8Array[];
}

function respond({ call }: Step, reply: PinReply): void {
  const out = new Writer(1_024);
  out.u8(BackupStatus.ok);
  pinReply.write(out, reply);
  call.respond(out.take());
}

function reportOf(positions: Positions): PinReply {
  return { kind: 'report', ...positions, intents: [], decisions: [], time: 0 };
}

/** Serves the steps with which clients open, renew and close snapshots. */
export class PinService {
  readonly #options: PinServiceOptions;
  readonly #budgets = new WeakMap<Replica, HoldBudget>();

  constructor(options: PinServiceOptions) {
    this.#options = options;
  }

  serve(): void {
    this.#options.clients.serve(FrameKind.readSnapshot, (connection, body) =>
      this.#onRequest(connection, body),
    );
  }

  #onRequest(connection: ClientConnection, body: Uint8Array): void {
    const { host, pins, holds } = this.#options;
    const from = new Reader(body);
    const [request, gid, { id, action }] = [from.u32(), from.u32(), pinRequest.read(from)];
    const name = { gid, userId: connection.access.userId, id };
    if (action.step === PinStep.close) {
      if (connection.access.has('user')) pins.close(name);
      const replica = host.replica(gid);
      if (replica !== undefined) holds.release(replica, POINT_ATTEMPT, keyOfPin(name));
      return;
    }
    const call = StepCall.admit(this.#options, connection, request, gid);
    if (call === undefined || !checkRedirect(connection, request, 'snapshot')) return;
    if (action.step === PinStep.renew) {
      pins.renew(name);
      call.respond(EMPTY_BYTES);
      return;
    }
    if (!this.#authorize(call, action.prefixes)) return;
    const step = { call, name, prefixes: action.prefixes };
    if (connection.isCrowded()) call.defer('the client has not read its earlier replies');
    else if (!call.replica.isServing) call.redirect();
    else if (action.step === PinStep.pause) this.#pause(step, Math.min(action.holdMs, backupLimits.hold));
    else
      call.read(false, {
        evaluate: () => {},
        deliver: () => this.#confirm(step, action.committed, action.time),
      });
  }

  #authorize({ connection, request }: StepCall, prefixes: readonly Uint8Array[]): boolean {
    const { access } = connection;
    if (
      prefixes.length > 0 &&
      prefixes.every((prefix) => access.rights.read.hasRange(prefix, prefixEnd(prefix)))
    ) {
      connection.vouch();
      return true;
    }
    writeBatchDenied(connection.replies, request, access.deny('snapshot', 'read'));
    connection.replied();
    return false;
  }

  /** Returns the reply if the group cannot take the pin. */
  #refusal({ call, name }: Step): PinReply | undefined {
    const { pins } = this.#options;
    if (call.replica.machine.pins.hasClosedShard) return { kind: 'closed' };
    if (pins.hasEnded(name))
      return { kind: 'busy', retryAfterMs: 0, why: `group ${name.gid} has ended the snapshot` };
    const why = pins.excess(name, call.connection.access.has('monitor'));
    return why === undefined ? undefined : { kind: 'full', why };
  }

  /** A pause without a hold gets the same refusals, so that a client finds them before it holds any group. */
  #pause(step: Step, holdMs: number): void {
    const { holds, now } = this.#options;
    const { call, name } = step;
    const budget = this.#budgets.get(call.replica) ?? new HoldBudget(now);
    this.#budgets.set(call.replica, budget);
    const holder = keyOfPin(name);
    const isRepeated = holds.has(call.replica, holder);
    const waitMs = isRepeated ? 0 : budget.waitMs(name.userId);
    const refusal = this.#refusal(step);
    if (refusal !== undefined) {
      respond(step, refusal);
    } else if (waitMs > 0) {
      const why = `snapshots have used their share of the time of group ${name.gid}`;
      respond(step, { kind: 'busy', retryAfterMs: Math.ceil(Math.min(waitMs, RETRY_MS_MAX)), why });
    } else if (holdMs === 0) {
      this.#answer(step, () => reportOf(call.replica.machine.pins.positions()));
    } else {
      if (!isRepeated)
        holds.begin(call.replica, POINT_ATTEMPT, holdMs, holder, budget.begin(name.userId, holdMs));
      holds.whenSettled(call, () => this.#answer(step, () => this.#report(step)), holder);
    }
  }

  /** A report can read the store. If that is corrupt, only this replica stops. */
  #answer(step: Step, replyOf: () => PinReply): void {
    const { call } = step;
    this.#options.host.attempt(call.replica, () => respond(step, replyOf()));
    if (call.replica.broken !== undefined) call.refuse({ kind: 'not-leader' });
  }

  #report({ call, name, prefixes }: Step): PinReply {
    const { pins } = call.replica.machine;
    const { intents, decisions } = pins.transactions(prefixes);
    if (Math.max(intents.length, decisions.length) <= pinLimits.transactions)
      return {
        kind: 'report',
        ...pins.positions(),
        intents,
        decisions,
        time: Math.floor(this.#options.logTime()),
      };
    return {
      kind: 'busy',
      retryAfterMs: RETRY_MS_MAX,
      why: `group ${name.gid} has too many unfinished transactions`,
    };
  }

  /** The applied state is at least as new as the confirmation. The client compares its positions with those of the pause. */
  #confirm(step: Step, committed: readonly string[], time: number): void {
    const { pins, holds, logTime } = this.#options;
    const { call, name, prefixes } = step;
    const { replica } = call;
    const { author } = call.connection.access;
    const create = (): Pin => replica.machine.pins.open(prefixes, committed, Math.min(time, logTime()));
    this.#answer(
      step,
      () => this.#refusal(step) ?? reportOf(pins.open(name, author, replica, create).positions),
    );
    holds.release(replica, POINT_ATTEMPT, keyOfPin(name));
  }
}
