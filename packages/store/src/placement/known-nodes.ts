import type { StoreId } from '@flotilla/base';
import type { StoreRecord } from '@flotilla/wire';
import type { KnownNode, StoreReport } from '../admin/status/report.ts';
import type { StoreContext } from '../node/context.ts';
import { PeriodicTask } from '../node/periodic-task.ts';

const SURVEY_MS = 500;

/** Surveys some stores, and passes their reports to `learn`. */
type AskStores = (done: () => void, only: readonly StoreId[]) => void;

/**
 * Remembers the nodes that the config lacks, as before format 5, so that they are known while a store is down (decision 140).
 * The controller's voters ask each store after its start, and every report passes on the nodes of unreachable stores.
 */
export class KnownNodes {
  readonly #context: StoreContext;
  readonly #ask: AskStores;
  readonly #task: PeriodicTask;
  readonly #known = new Map<StoreId, KnownNode>();

  constructor(context: StoreContext, ask: AskStores) {
    this.#context = context;
    this.#ask = ask;
    this.#task = new PeriodicTask(context.now, SURVEY_MS);
  }

  nodeOf(storeId: StoreId): string | undefined {
    const record = this.#context.config().stores.find((store) => store.storeId === storeId);
    return record?.node ?? (this.#known.get(storeId)?.node || undefined);
  }

  /** Forgets the stores that were removed or have restarted, perhaps on another node. */
  reconcile(): void {
    const records = this.#records();
    for (const [storeId, known] of this.#known)
      if (!isCurrent(known, records.get(storeId))) this.#known.delete(storeId);
  }

  tick(): void {
    const { options, host, links } = this.#context;
    if (!options.node || host.replica(0) === undefined) return;
    this.#task.runIfDue((done) => {
      const unknown = [...this.#records().keys()].filter((id) => !this.#known.has(id) && links.isUp(id));
      if (unknown.length === 0) done();
      else this.#ask(done, unknown);
    });
  }

  learn(reports: ReadonlyMap<StoreId, StoreReport>): void {
    const records = this.#records();
    for (const { absentNodes = [] } of reports.values())
      for (const known of absentNodes)
        if (isCurrent(known, records.get(known.storeId))) this.#known.set(known.storeId, known);
    for (const { storeId, incarnation, addressVersion } of records.values()) {
      const vitals = reports.get(storeId)?.vitals;
      if (vitals !== undefined)
        this.#known.set(storeId, { storeId, incarnation, addressVersion, node: vitals.node ?? '' });
    }
  }

  /** The part of this store's report. */
  report(): Pick<StoreReport, 'absentNodes'> {
    const { links, storeId: self } = this.#context;
    const absentNodes = [...this.#known.values()].filter(
      ({ storeId, node }) => node !== '' && storeId !== self && !links.isUp(storeId),
    );
    return absentNodes.length === 0 ? {} : { absentNodes };
  }

  #records(): ReadonlyMap<StoreId, StoreRecord> {
    const unregistered = this.#context.config().stores.filter(({ node }) => node === undefined);
    return new Map(unregistered.map((store) => [store.storeId, store]));
  }
}

function isCurrent({ incarnation, addressVersion }: KnownNode, record: StoreRecord | undefined): boolean {
  return record?.incarnation === incarnation && record.addressVersion === addressVersion;
}
