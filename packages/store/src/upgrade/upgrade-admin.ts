import { formatList, type StoreId } from '@flotilla/base';
import { incarnationName } from '@flotilla/controller';
import type { ControlValue } from '@flotilla/ports';
import { encodeUpgradeStatus, type UpgradeStatus } from '@flotilla/wire';
import type { Changes } from '../admin/changes.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { Survey } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import { isDataReplica } from '../node/data-replicas.ts';
import { type FormatReport, formatReport } from './format-report.ts';
import type { StoreFormat } from './store-format.ts';
import { makeUpgradeStatus } from './upgrade-status.ts';

export interface UpgradeAdminOptions extends FeatureContext {
  readonly format: StoreFormat;
  readonly changes: Changes;
}

type Reports = ReadonlyMap<StoreId, FormatReport>;

/**
 * Serves `upgrade status` and `upgrade finalize` on the store that the client asked, since the controller's leader may
 * run an older binary.
 */
export function serveUpgrades(options: UpgradeAdminOptions): void {
  const upgrades = new UpgradeAdmin(options);
  options.admin.serve('upgradeStatus', ({ reply }) => upgrades.status(reply));
  options.admin.serve('finalizeUpgrade', ({ author, reply }) => upgrades.finalize(author, reply));
}

/** Inspects and finalizes an upgrade. It keeps no state: each attempt derives the next step from what the stores report. */
class UpgradeAdmin {
  readonly #options: UpgradeAdminOptions;
  readonly #survey: Survey<FormatReport>;

  constructor(options: UpgradeAdminOptions) {
    this.#options = options;
    this.#survey = options.surveys.define('formats', formatReport, ({ raiseTo }) => this.#ownReport(raiseTo));
  }

  status(reply: Respond): void {
    this.#inspect(reply, (status) => reply({ ok: true, result: encodeUpgradeStatus(status) }));
  }

  finalize(author: string, reply: Respond): void {
    this.#inspect(reply, ({ format, targetFormat, blockers }) => {
      if (format >= targetFormat) {
        const message = `the cluster already uses format ${format}`;
        reply(success({ configNumber: this.#options.config().number, changed: false, message }));
      } else if (blockers.length > 0) {
        reply(failure('upgrade-blocked', `cannot finalize the upgrade: ${blockers.join('; ')}`));
      } else {
        this.#survey({ raiseTo: targetFormat }, (reports) =>
          this.#setFormat(targetFormat, reports, author, reply),
        );
      }
    });
  }

  #inspect(reply: Respond, done: (status: UpgradeStatus) => void): void {
    const { host, format, config } = this.#options;
    if (config().number === 0) {
      reply(failure('not-founded', 'this store has no cluster config yet: try again', 'backoff'));
      return;
    }
    this.#survey({ raiseTo: undefined }, (reports) => {
      const peer = host.peer.bind(host);
      done(makeUpgradeStatus({ config: config(), targetFormat: format.max, reports, peer }));
    });
  }

  /**
   * Proposes the new cluster format. The entry stops older binaries even if it is refused, so it is proposed only
   * after all stores have excluded them.
   */
  #setFormat(format: number, reports: Reports, author: string, reply: Respond): void {
    const { config, changes } = this.#options;
    const incarnations: string[] = [];
    const pending: StoreId[] = [];
    for (const store of config().stores) {
      const report = reports.get(store.storeId);
      const isRaised = report?.incarnation === store.incarnation && report.storageFormat >= format;
      if (isRaised) incarnations.push(incarnationName(store));
      else pending.push(store.storeId);
    }
    if (pending.length > 0) {
      // This code makes the client retry, and report an unknown outcome if it gives up: rollback may have ended.
      const message = `waiting for ${formatList(pending)} to raise the storage format: finalize again, and check the store logs if this persists`;
      reply(failure('unknown-outcome', message, 'backoff'));
      return;
    }
    changes.internal({ kind: 'setFormat', format, incarnations }, author, 0, reply);
  }

  #ownReport(raiseTo: ControlValue): FormatReport {
    const { incarnation, host, format, config } = this.#options;
    // A store without a config may have no identity on disk yet.
    if (Number.isInteger(raiseTo) && config().number > 0) format.raise(raiseTo as number);
    const groups = [...host.replicas()]
      .filter(isDataReplica)
      .map(({ group, machine }) => ({ ...group, format: machine.format }));
    return { incarnation, formatMax: format.max, storageFormat: format.stored, groups };
  }
}
