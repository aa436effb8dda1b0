import { type GroupRecord, MoveAnswer, type MoveEntry, MoveStep, MoveStepStatus } from '@flotilla/wire';
import { BackOff } from './backoff.ts';
import type { MoveContext } from './context.ts';
import type { MoveCalls } from './move-calls.ts';
import { groupOf, type MoveOrder, moveKey } from './move-order.ts';
import { MoveReports } from './move-reports.ts';

/** Maximum number of cancel requests in flight. */
const OPEN_MAX = 64;

interface Cancellation {
  readonly order: MoveOrder;
  readonly backOff: BackOff;
  isInFlight: boolean;
  /** The deciding group's response, kept until a config reflects it. */
  answer: 'cancelled' | 'tooLate' | undefined;
}

/**
 * Carries out the cancellations in the config while this store leads the controller. The source's log decides
 * the outcome: a move cancelled there never happens, and a move frozen there must complete. For a first
 * assignment the target decides. The controller only sends the request and records the response.
 */
export class CancellationDriver {
  readonly #context: MoveContext;
  readonly #calls: MoveCalls;
  readonly #cancels = new Map<string, Cancellation>();
  readonly #cancelled: MoveReports;
  readonly #tooLate: MoveReports;
  /** Requests another pass before the next tick. */
  readonly #wake: () => void;
  #inFlight = 0;

  constructor(context: MoveContext, calls: MoveCalls, wake: () => void) {
    this.#context = context;
    this.#calls = calls;
    this.#wake = wake;
    this.#cancelled = new MoveReports(context, 'cancelled');
    this.#tooLate = new MoveReports(context, 'tooLate');
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  tick(orders: readonly MoveOrder[]): void {
    const isController = this.#context.host.replica(0)?.isServing === true;
    const wanted = isController ? orders.filter((order) => order.isCancelling) : [];
    const keys = new Set(wanted.map(moveKey));
    for (const key of [...this.#cancels.keys()]) if (!keys.has(key)) this.#cancels.delete(key);
    if (wanted.length === 0) return;
    for (const order of wanted) this.#advance(order);
    const answered = (answer: Cancellation['answer']): readonly MoveOrder[] =>
      [...this.#cancels.values()].filter((each) => each.answer === answer).map(({ order }) => order);
    this.#cancelled.report(answered('cancelled'));
    this.#tooLate.report(answered('tooLate'));
  }

  #advance(order: MoveOrder): void {
    const key = moveKey(order);
    const cancel = this.#cancels.getOrInsertComputed(key, () => ({
      order,
      backOff: new BackOff(),
      isInFlight: false,
      answer: undefined,
    }));
    if (cancel.isInFlight || cancel.answer !== undefined || this.#inFlight >= OPEN_MAX) return;
    if (cancel.backOff.isOver(this.#context.now())) this.#request(cancel);
  }

  #request(cancel: Cancellation): void {
    const { moveId, shard, source, target } = cancel.order;
    const isFirst = source === 0;
    const group: GroupRecord | undefined = groupOf(this.#context.config(), isFirst ? target : source);
    if (group === undefined) return;
    const step: MoveEntry = { step: isFirst ? MoveStep.abort : MoveStep.cancel, moveId, shard };
    cancel.isInFlight = true;
    this.#inFlight++;
    this.#calls.step(group, step, (reply) => {
      cancel.isInFlight = false;
      this.#inFlight--;
      const answer = reply?.status === MoveStepStatus.answered ? reply.outcome.answer : undefined;
      if (answer === MoveAnswer.cancelled || answer === MoveAnswer.aborted) cancel.answer = 'cancelled';
      else if (answer === MoveAnswer.tooLate || answer === MoveAnswer.active) cancel.answer = 'tooLate';
      else cancel.backOff.failed(this.#context.now());
      if (cancel.answer !== undefined && !isFirst) this.#log(cancel.order, cancel.answer);
      this.#wake();
    });
  }

  /** Logs the answer to a cancellation. The target also logs a cancelled move, but it may have no leader. */
  #log({ moveId, shard, source, target }: MoveOrder, answer: string): void {
    this.#context.log.log('info', 'move-cancel-answered', { moveId, shard, source, target, answer });
  }
}
