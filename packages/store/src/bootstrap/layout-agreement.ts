import { EMPTY_BYTES, formatList, type StoreId } from '@flotilla/base';
import { Lane } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import type { StoreContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

/** A connected store that is silent for this many ticks has restarted without the range layout. */
const SILENT_TICKS_MAX = 40;
const WARNING_MS = 5_000;

/**
 * Delays the first config until the bootstrap stores agree on the layout, which can never change. A store that wants key
 * ranges says so in every tick. The others send nothing.
 */
export class LayoutAgreement {
  readonly acceptsFrames = 'always';
  readonly #context: StoreContext;
  readonly #wantsRanges: boolean;
  /** The stores that want key ranges, each with the ticks in which it has been connected and silent. */
  readonly #rangeStores = new Map<StoreId, number>();
  readonly #warnings: PeriodicTask;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#wantsRanges = context.options.layout === 'range';
    if (this.#wantsRanges) this.#rangeStores.set(context.storeId, 0);
    this.#warnings = new PeriodicTask(context.now, WARNING_MS, WARNING_MS);
  }

  tick(): void {
    const { host, links, log, config } = this.#context;
    if (config().number > 0) return;
    for (const { storeId } of host.connectedPeers()) {
      if (this.#wantsRanges)
        links.send(storeId, Lane.consensus, FrameKind.wantsRanges, EMPTY_BYTES, 'normal');
      const ticks = this.#rangeStores.get(storeId) ?? SILENT_TICKS_MAX;
      if (ticks < SILENT_TICKS_MAX) this.#rangeStores.set(storeId, ticks + 1);
      else this.#rangeStores.delete(storeId);
    }
    const why = this.conflict();
    if (why === undefined) this.#warnings.postpone();
    else if (this.#warnings.takeIfDue()) log.log('warn', 'bootstrap-blocked', { why });
  }

  onFrame(from: StoreId, kind: number): boolean {
    if (kind !== FrameKind.wantsRanges) return false;
    if (this.#context.config().number === 0) this.#rangeStores.set(from, 0);
    return true;
  }

  /** Returns why the first config must wait, if it must. */
  conflict(): string | undefined {
    const { host, config } = this.#context;
    if (config().number > 0) return undefined;
    const members = host.replica(0)?.members.map(({ storeId }) => storeId) ?? [];
    const wanting = members.filter((storeId) => this.#rangeStores.has(storeId));
    const others = members.filter((storeId) => !wanting.includes(storeId));
    if (wanting.length === 0 || others.length === 0) return undefined;
    return (
      `the range layout is requested by ${formatList(wanting)}, but not by ${formatList(others)}: ` +
      'run all bootstrap stores with the same --layout'
    );
  }
}
