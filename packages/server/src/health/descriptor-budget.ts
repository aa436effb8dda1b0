import type { StoreId } from '@flotilla/base';
import type { Clock, LogSink } from '@flotilla/ports';
import { openTablesMax, readThreadsMax } from '@flotilla/storage';
import { defaultWsTuning, type Refusal, type WsTuning } from '@flotilla/transport';
import type { StatusProblem } from '@flotilla/wire';
import { DESCRIPTOR_SETTING } from './descriptor-shortage.ts';

/** For Node.js itself, the log, merges, locks, certificates and name lookups. */
const OWN_DESCRIPTORS = 48;
/** Two lanes, which both ends may dial at the same time. */
const DESCRIPTORS_PER_STORE = 4;
/** The share of the limit for probes, scrapes and connections whose kind is not known yet. */
const HTTP_SHARE = 1 / 8;
/** Keeps a store manageable under a limit that does not even cover the reserves. */
const CLIENTS_MIN = 4;
/** How long status reports a refusal, and the minimum interval between log lines. */
const REPORT_MS = 30_000;
/** The event loop of a read thread, and a table that it opens. */
const DESCRIPTORS_PER_THREAD = 6;

export interface DescriptorBudgetOptions {
  readonly storeId: StoreId;
  /** `ulimit -n`; infinite if unknown. */
  readonly limit: number;
  readonly clock: Clock;
  readonly log: LogSink;
}

/** Limits client connections so that file descriptors remain for peers, probes and the store's own files. */
export class DescriptorBudget {
  readonly tuning: Pick<WsTuning, 'strangersMax'>;
  readonly #options: DescriptorBudgetOptions;
  #lastRefusal: { readonly atMs: number; readonly reason: string } | undefined;

  constructor(options: DescriptorBudgetOptions) {
    this.#options = options;
    this.tuning = {
      strangersMax: Math.min(defaultWsTuning.strangersMax, Math.ceil(options.limit * HTTP_SHARE)),
    };
  }

  /** Returns why no further client may connect, or undefined if one may. */
  refusal(openClients: number, storeCount: number): Refusal | undefined {
    const { limit, clock, log } = this.#options;
    const reserved =
      OWN_DESCRIPTORS +
      openTablesMax(limit) +
      DESCRIPTORS_PER_THREAD * readThreadsMax(limit) +
      this.tuning.strangersMax +
      DESCRIPTORS_PER_STORE * storeCount;
    const clientsMax = Math.max(CLIENTS_MIN, limit - reserved);
    if (openClients < clientsMax) return undefined;
    const reason = `the store's file descriptor limit (ulimit -n) of ${limit} allows ${clientsMax} client connections`;
    if (this.conditions().length === 0) log.log('warn', 'descriptor-limit-reached', { reason });
    this.#lastRefusal = { atMs: clock.monoMs(), reason };
    return { status: 503, text: `${reason}; close unused clients or raise the limit` };
  }

  conditions(): readonly StatusProblem[] {
    const { storeId, clock } = this.#options;
    const last = this.#lastRefusal;
    if (last === undefined || clock.monoMs() - last.atMs >= REPORT_MS) return [];
    return [
      {
        severity: 'warning',
        what: `store ${storeId} is refusing clients for lack of file descriptors`,
        evidence: last.reason,
        next: `close unused clients, or restart the store with a higher limit (${DESCRIPTOR_SETTING})`,
        command: '',
      },
    ];
  }
}
