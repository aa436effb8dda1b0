import { type GroupRecord, MoveAnswer, type MoveEntry, MoveStep, StepFate } from '@flotilla/wire';
import { BackOff } from './back-off.ts';
import type { MoveCalls } from './move-calls.ts';
import { groupOf, type MoveOrder, moveKey } from './move-order.ts';
import { MoveReports } from './move-reports.ts';
import type { MoveWorld } from './move-world.ts';

/** Maximum number of cancel requests in flight. */
const OPEN_MAX = 64;

interface Cancel {
  readonly order: MoveOrder;
  readonly backOff: BackOff;
  isAsking: boolean;
  /** The deciding group's response, kept until a config reflects it. */
  answer: 'cancelled' | 'tooLate' | undefined;
}

/**
 * Carries out the cancellations in the config while this store leads the controller. The source's log decides
 * the outcome: a move cancelled there never happens, and a move frozen there must complete. For a first
 * assignment the target decides. The controller only sends the request and records the response.
 */
export class Cancels {
  readonly #world: MoveWorld;
  readonly #calls: MoveCalls;
  readonly #cancels = new Map<string, Cancel>();
  readonly #cancelled: MoveReports;
  readonly #tooLate: MoveReports;
  /** Requests another pass before the next tick. */
  readonly #wake: () => void;
  #asking = 0;

  constructor(world: MoveWorld, calls: MoveCalls, wake: () => void) {
    this.#world = world;
    this.#calls = calls;
    this.#wake = wake;
    this.#cancelled = new MoveReports(world, 'cancelled');
    this.#tooLate = new MoveReports(world, 'tooLate');
  }

  get asking(): number {
    return this.#asking;
  }

  tick(orders: readonly MoveOrder[]): void {
    const isController = this.#world.host.replica(0)?.isServing === true;
    const wanted = isController ? orders.filter((order) => order.isCancelling) : [];
    const keys = new Set(wanted.map(moveKey));
    for (const key of [...this.#cancels.keys()]) if (!keys.has(key)) this.#cancels.delete(key);
    if (wanted.length === 0) return;
    for (const order of wanted) this.#pursue(order);
    const answered = (answer: Cancel['answer']): readonly MoveOrder[] =>
      [...this.#cancels.values()].filter((each) => each.answer === answer).map(({ order }) => order);
    this.#cancelled.tell(answered('cancelled'));
    this.#tooLate.tell(answered('tooLate'));
  }

  #pursue(order: MoveOrder): void {
    const key = moveKey(order);
    let cancel = this.#cancels.get(key);
    if (cancel === undefined) {
      cancel = { order, backOff: new BackOff(), isAsking: false, answer: undefined };
      this.#cancels.set(key, cancel);
    }
    if (cancel.isAsking || cancel.answer !== undefined || this.#asking >= OPEN_MAX) return;
    if (cancel.backOff.isOver(this.#world.now())) this.#ask(cancel);
  }

  #ask(cancel: Cancel): void {
    const { moveId, shard, source, target } = cancel.order;
    const isFirst = source === 0;
    const group: GroupRecord | undefined = groupOf(this.#world.config(), isFirst ? target : source);
    if (group === undefined) return;
    const step: MoveEntry = { step: isFirst ? MoveStep.abort : MoveStep.cancel, moveId, shard };
    cancel.isAsking = true;
    this.#asking++;
    this.#calls.step(group, step, (reply) => {
      cancel.isAsking = false;
      this.#asking--;
      const answer = reply?.fate === StepFate.answered ? reply.outcome.answer : undefined;
      if (answer === MoveAnswer.cancelled || answer === MoveAnswer.aborted) cancel.answer = 'cancelled';
      else if (answer === MoveAnswer.tooLate || answer === MoveAnswer.active) cancel.answer = 'tooLate';
      else cancel.backOff.failed(this.#world.now());
      if (cancel.answer !== undefined && !isFirst) this.#log(cancel.order, cancel.answer);
      this.#wake();
    });
  }

  /** The target also logs a cancelled move, but it may have no leader. */
  #log({ moveId, shard, source, target }: MoveOrder, answer: string): void {
    this.#world.log.log('info', 'move-cancel-answered', { moveId, shard, source, target, answer });
  }
}
