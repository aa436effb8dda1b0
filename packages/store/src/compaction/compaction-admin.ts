import { must, type StoreId } from '@flotilla/base';
import type { CompactCommand } from '@flotilla/controller';
import type { Host } from '@flotilla/host';
import type { PeerLinks } from '@flotilla/ports';
import {
  type AdminReply,
  type ClusterConfig,
  type CompactionParams,
  type CompactionRecord,
  clusterFormat,
  features,
  supports,
} from '@flotilla/wire';
import { type Changes, notFinalized } from '../admin/changes.ts';
import type { Relay } from '../admin/relay.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { Survey } from '../admin/survey.ts';
import type { CompactionDriver } from './compaction-driver.ts';
import {
  type CompactionReports,
  compactingStore,
  decodeCompactionReport,
  encodeCompactionReport,
} from './compaction-report.ts';

export interface CompactionAdminOptions {
  readonly storeId: StoreId;
  readonly host: Host;
  readonly links: PeerLinks;
  readonly config: () => ClusterConfig;
  readonly compaction: CompactionDriver;
  readonly survey: Survey;
  readonly relay: Relay;
  readonly changes: Changes;
}

/** Starts the compactions that operators request, one at a time, on the controller's leader (decision 77). */
export class CompactionAdmin {
  readonly #options: CompactionAdminOptions;

  constructor(options: CompactionAdminOptions) {
    this.#options = options;
  }

  start(store: StoreId, author: string, hops: number, reply: Respond): void {
    const { config, relay, changes } = this.#options;
    // The controller's leader may run a binary that lacks this method.
    if (config().number > 0 && !supports(clusterFormat(config()), 'compaction'))
      reply(notFinalized(features.compaction));
    else if (!this.#isLeader)
      relay.toLeader(0, { method: 'compact', params: { store }, author }, hops, reply);
    else {
      this.#survey((reports) => {
        const answer = this.#answerWithoutStart(store, reports);
        if (answer !== undefined) reply(answer);
        else changes.compact(this.#command(store, reports), author, reply);
      });
    }
  }

  progress(params: CompactionParams, hops: number, reply: Respond): void {
    const { storeId, compaction, relay } = this.#options;
    if (params.store === storeId) {
      compaction.progress(params.id, reply);
      return;
    }
    relay.toStore(params.store, { method: 'compaction', params }, hops, (answer) => {
      if (answer.ok || answer.code !== 'no-answer') return reply(answer);
      const what = `store ${params.store} stopped answering during the compaction`;
      reply(failure('store-down', `${what}. Its data is intact: compact it again once it is up`));
    });
  }

  /** Answers the survey of another store. */
  report(): AdminReply {
    return success({ report: encodeCompactionReport(this.#options.compaction.report()) });
  }

  get #isLeader(): boolean {
    return this.#options.host.replica(0)?.isServing === true;
  }

  get #latest(): CompactionRecord | undefined {
    return this.#options.config().extensions?.compaction;
  }

  /** Returns a refusal, or the compaction that the store is already running. */
  #answerWithoutStart(store: StoreId, reports: CompactionReports): AdminReply | undefined {
    const config = this.#options.config();
    const latest = this.#latest;
    if (!config.stores.some(({ storeId }) => storeId === store))
      return failure('unknown-store', `there is no store ${store}: see flotilla status`);
    const silent = [store, latest?.storeId].find((storeId) => this.#isSilent(storeId, reports));
    if (silent !== undefined)
      return failure('overloaded', `store ${silent} is connected but does not answer: try again`, 'backoff');
    if (!reports.has(store))
      return failure('store-down', `store ${store} is down: start it, then compact it`);
    const busy = compactingStore(config, reports);
    if (busy === undefined) return undefined;
    if (busy === store && latest?.storeId === store)
      return success({ configNumber: latest.id, changed: false, message: `store ${store} is compacting` });
    const what = `store ${busy} is compacting, and only one store compacts at a time`;
    return failure('compaction-running', `${what}: try again when it has finished`);
  }

  /** Such a store may be compacting. One that is down is not waited for. */
  #isSilent(storeId: StoreId | undefined, reports: CompactionReports): boolean {
    return storeId !== undefined && !reports.has(storeId) && this.#options.links.isUp(storeId);
  }

  #command(store: StoreId, reports: CompactionReports): CompactCommand {
    const { addressVersion } = must(reports.get(store), 'the report of the store to compact');
    return { kind: 'compact', store, addressVersion, after: this.#latest?.id ?? 0, usage: undefined };
  }

  #survey(done: (reports: CompactionReports) => void): void {
    const { survey, compaction } = this.#options;
    survey.ask({ internal: 'compaction' }, compaction.report(), decodeCompactionReport, done);
  }
}
