import type { Replica } from '@flotilla/host';
import { machineOf, type NodeContext, viewOf } from '../context.ts';
import { FIRST_VERSIONS, type Versions } from '../formats.ts';
import { placesOf } from '../state/roster.ts';
import { isAbove, supports, textOf } from '../versions.ts';
import type { Reports } from './reports.ts';

/** Compares the versions that the cluster uses with those that its members support. */
export class MemberVersions {
  readonly #context: NodeContext;
  readonly #reports: Reports;
  /** What each member reported last, even if it is no longer connected. */
  #lastReported = new Map<string, Versions | undefined>();

  constructor(context: NodeContext, reports: Reports) {
    this.#context = context;
    this.#reports = reports;
  }

  /**
   * Returns the versions that all members support, if the cluster does not use them yet. A member that is down prevents
   * a raise, except for the first command: the founders' code may no longer implement version 1.
   */
  nextRaise(replica: Replica, isForFirstCommand: boolean): Versions | undefined {
    const { supported } = this.#context;
    const { versions } = machineOf(replica);
    if (supports(versions, supported)) return undefined;
    const ids = this.#otherMembers(replica);
    this.#lastReported = new Map(ids.map((id) => [id, this.#reportedBy(id) ?? this.#lastReported.get(id)]));
    if (!isForFirstCommand && !ids.every((id) => this.#reports.received.has(id))) return undefined;
    const all = [supported, ...this.#lastReported.values()].filter((each) => each !== undefined);
    const lowest = {
      format: Math.min(...all.map(({ format }) => format)),
      applyVersion: Math.min(...all.map(({ applyVersion }) => applyVersion)),
    };
    return isAbove(lowest, versions) ? lowest : undefined;
  }

  /** Names each member that keeps the cluster below the versions of this node. */
  warnings(): string[] {
    const replica = this.#context.replica();
    // A replica that has applied nothing does not know the cluster's versions yet.
    if (replica === undefined || replica.applied.index === 0) return [];
    const { supported } = this.#context;
    const { versions } = machineOf(replica);
    if (supports(versions, supported)) return [];
    return this.#otherMembers(replica).flatMap((id) => {
      const reported = this.#reportedBy(id);
      const waits = `the upgrade to ${textOf(supported)} waits for node ${id}`;
      if (reported === undefined) return `${waits}, which is down: start it with the new code, or remove it`;
      return supports(reported, supported) ? [] : `${waits}, which has ${textOf(reported)}: upgrade it`;
    });
  }

  #otherMembers(replica: Replica): string[] {
    const ids = new Set(placesOf(viewOf(replica)).map(({ storeId }) => storeId));
    return [...ids].filter((id) => id !== this.#context.id);
  }

  #reportedBy(id: string): Versions | undefined {
    const report = this.#reports.received.get(id);
    return report && (report.supported ?? FIRST_VERSIONS);
  }
}
