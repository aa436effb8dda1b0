import type { ClusterOverview, TierStatus } from '@flotilla/wire';
import type { ProvenStores } from '../../evidence/proven-stores.ts';
import type { FeatureContext } from '../../node/context.ts';
import { listMoves } from '../moves/moves-page.ts';
import type { MovesReport } from '../moves/moves-report.ts';
import { type ControlObject, type Respond, success } from '../replies.ts';
import { PAGING_MS, type Survey } from '../survey.ts';
import { awaitCatchUp } from './catch-up.ts';
import { encodeShardList, makeOverview } from './overview.ts';
import { decodeReport, reportReply, type StoreReport } from './report.ts';
import { type StatusSurvey, statusPage, type WholeStatus, wholeStatus } from './status.ts';
import { transitionsPage } from './transitions.ts';
import type { Usage } from './usage.ts';

export interface StatusSources {
  readonly report: () => StoreReport;
  readonly usage: () => Usage;
  readonly proven: ProvenStores;
  readonly moves: Survey<MovesReport>;
  readonly tierStatus: (done: (status: TierStatus) => void) => void;
}

/** Serves the status of the cluster and the console's overview, from a survey of all stores. */
export class StatusAdmin {
  /** With the param `usage`, the reports include the stats that only the console and the list of shards show. */
  readonly survey: Survey<StoreReport>;
  readonly #context: FeatureContext;
  readonly #sources: StatusSources;
  /** For later pages. They list no problems, so they do not depend on the caller's rights. */
  #last: { readonly status: WholeStatus; readonly atMs: number } | undefined;

  constructor(context: FeatureContext, sources: StatusSources) {
    const { admin, surveys, host } = context;
    this.#context = context;
    this.#sources = sources;
    this.survey = surveys.define('report', { encode: reportReply, decode: decodeReport }, ({ usage }) =>
      usage === true ? { ...sources.report(), usage: sources.usage() } : sources.report(),
    );
    admin.serve('status', ({ params, caller, reply }) =>
      this.#page(params.after, caller?.access.has('admin') === true, reply),
    );
    admin.serve('shards', ({ reply }) =>
      this.survey({ usage: true }, (reports) => {
        const found = this.#withConfig(reports);
        reply(success({ list: encodeShardList({ ...found, status: wholeStatus(found) }) }));
      }),
    );
    admin.serveAtStore('transitions', ({ params, reply }) =>
      reply(success(transitionsPage(host.replicas(), params.after))),
    );
  }

  /** Builds the console's cluster overview from surveys of groups, moves and tiering. */
  overview(done: (overview: ClusterOverview) => void): void {
    this.#surveyHealth({ usage: true }, (survey) => {
      this.#sources.moves({ all: true }, (moveReports) => {
        const { config, reports } = survey;
        const moves = listMoves({ config, reports: moveReports, all: true });
        const overview = makeOverview({ config, reports, status: wholeStatus(survey), moves });
        if (config.extensions?.tiering === undefined) done(overview);
        else this.#sources.tierStatus((tiering) => done({ ...overview, tiering }));
      });
    });
  }

  #page(after: string, showsPaths: boolean, reply: Respond): void {
    const { now } = this.#context;
    const last = this.#last;
    if (Number(after) > 0 && last !== undefined && now() - last.atMs < PAGING_MS) {
      reply(success(statusPage(last.status, after)));
      return;
    }
    this.#surveyHealth({}, (survey) => {
      this.#last = { status: wholeStatus({ ...survey, showsPaths }), atMs: now() };
      reply(success(statusPage(this.#last.status, after)));
    });
  }

  #surveyHealth(params: ControlObject, done: (survey: StatusSurvey) => void): void {
    this.survey(params, (reports) => {
      const found = this.#withConfig(reports);
      awaitCatchUp(reports, this.survey, this.#context.timers, (caughtUp) => done({ ...found, caughtUp }));
    });
  }

  #withConfig(reports: StatusSurvey['reports']): StatusSurvey {
    const { clusterId, config, options, storeId } = this.#context;
    const { proven } = this.#sources;
    return {
      clusterId: clusterId(),
      config: config(),
      reports,
      accessFlags: options.accessFlags,
      launchOf: options.launchOf,
      isDev: options.isDev,
      proven,
      observer: storeId,
    };
  }
}
