import type { ClusterConfig } from '@flotilla/wire';
import { type ClosedRole, siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import { type ClientFailure, failure, roleReasons } from '../failure.ts';

/** Returns the role of a cluster that serves no reads or writes. */
export function closedRoleOf(config: ClusterConfig | undefined): ClosedRole | undefined {
  const role = siteRoleOf(config);
  return role === 'primary' || role === 'drill' ? undefined : role;
}

export function replacedFailure(why: string): ClientFailure {
  return failure('cluster-closed', `${why}: connect again`, 'not-applied', { reason: 'replaced' });
}

const ROLE_CHANGED = replacedFailure(
  'the cluster was closed since this client connected, and its data may have been replaced',
);

const BECAME_DRILL = replacedFailure('the standby has become a drill, and the primary may still serve');

/** Tracks whether the client's cluster is or was closed (docs/internals/standby.md#a-closed-cluster). */
export class Closure {
  /** Whether the client belongs to one period of its cluster as the primary. It then waits for no undo. */
  isFinal = false;
  /** Whether one of the client's endpoints may belong to a silent primary. It then never uses a drill cluster. */
  refusesDrill = false;
  /** Set while the latest config says that the cluster is closed. */
  current: ClientFailure | undefined;
  /** The first reason for the application to connect again. */
  first: ClientFailure | undefined;
  /** Called when `first` is set. It must not re-enter the core. */
  onFirst: ((reason: ClientFailure) => void) | undefined;
  /** Every change of the role has a higher claim, so this also reveals changes that the client has missed. */
  #firstClaim: number | undefined;

  /** Returns a failure if the client must end. A demoted cluster still has events for its watches. */
  onConfig(config: ClusterConfig): ClientFailure | undefined {
    if (this.refusesDrill && siteRoleOf(config) === 'drill') {
      this.report(BECAME_DRILL);
      return BECAME_DRILL;
    }
    // For a client with several sites, a drill cluster is still a standby (docs/internals/standby.md#drills).
    const role = this.isFinal && siteRoleOf(config) === 'drill' ? 'standby' : closedRoleOf(config);
    const claim = config.extensions?.standby?.claim ?? 0;
    this.#firstClaim ??= claim;
    this.current = role && failure('cluster-closed', roleReasons[role].text, 'not-applied', { reason: role });
    const changed = claim === this.#firstClaim ? undefined : ROLE_CHANGED;
    const reason = this.current ?? changed;
    if (reason !== undefined) this.report(reason);
    return this.isFinal && role !== 'demoted' ? changed : undefined;
  }

  report(reason: ClientFailure): void {
    if (this.first !== undefined) return;
    this.first = reason;
    this.onFirst?.(reason);
  }
}
