import type { AdminParams, MoveProgress } from '@flotilla/wire';
import type { FeatureContext } from '../../node/context.ts';
import { type Respond, success } from '../replies.ts';
import { PAGING_MS, type Survey } from '../survey.ts';
import { type MovesSurvey, makeMovesPage } from './moves-page.ts';
import { type MovesReport, movesReport } from './moves-report.ts';

/** Serves the list of moves, from a survey of the stores that drive them. */
export class MovesAdmin {
  /** With the param `all`, the reports include recently ended moves. */
  readonly survey: Survey<MovesReport>;
  readonly #context: FeatureContext;
  #last: (MovesSurvey & { readonly atMs: number }) | undefined;

  /** `progress` returns the open and recently ended moves into groups that this store leads. */
  constructor(context: FeatureContext, progress: () => readonly MoveProgress[]) {
    const { admin, surveys, host } = context;
    this.#context = context;
    this.survey = surveys.define('moves', movesReport, ({ all }) => ({
      leads: [...host.replicas()].filter(({ isLeader }) => isLeader).map(({ group }) => group.gid),
      moves: progress().filter(({ state }) => all === true || (state !== 'done' && state !== 'cancelled')),
    }));
    admin.serve('moves', ({ params, reply }) => this.#page(params, reply));
  }

  #page({ all, after }: AdminParams['moves'], reply: Respond): void {
    const { config, now } = this.#context;
    const last = this.#last;
    if (after !== '' && last?.all === all && now() - last.atMs < PAGING_MS) {
      reply(success(makeMovesPage({ ...last, after })));
      return;
    }
    this.survey({ all }, (reports) => {
      this.#last = { config: config(), reports, all, atMs: now() };
      reply(success(makeMovesPage({ ...this.#last, after })));
    });
  }
}
