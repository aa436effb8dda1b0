import type { TimerId } from '@flotilla/ports';
import { Batch } from '../batching/batch.ts';
import type { Link } from '../connection/link.ts';
import type { Links } from '../connection/links.ts';
import { type ClientPorts, tuning } from '../options.ts';
import type { Group } from './group.ts';
import { LeaderProbe } from './leader-probe.ts';

/** A period in which a store owes replies and sends nothing. */
interface Silence {
  readonly heardMs: number | undefined;
  /** The length of the silence, in checks, so that a stall of this process counts as one. */
  checks: number;
  /** The stores that have not answered their last probe. */
  readonly probed: Set<Link>;
}

/**
 * Finds the successor of a leader that has stopped responding on an open connection. A silent store is pinged, and
 * then the other replicas are probed. Its requests are retried only once another store leads, so a slow store is
 * never sent anything twice, and the client needs no timeout that matches the cluster's.
 */
export class SilentLeaders {
  readonly #ports: ClientPorts;
  readonly #links: Links;
  #silences = new Map<Link, Silence>();
  #timer: TimerId | undefined;

  constructor(ports: ClientPorts, links: Links) {
    this.#ports = ports;
    this.#links = links;
  }

  /** Checks the links periodically, until none has operations in flight. */
  start(): void {
    this.#timer ??= this.#ports.timers.set(tuning.silenceCheck, () => this.#check());
  }

  stop(): void {
    if (this.#timer !== undefined) this.#ports.timers.clear(this.#timer);
  }

  #check(): void {
    this.#timer = undefined;
    const previous = this.#silences;
    this.#silences = new Map();
    for (const link of this.#links.all()) {
      if (link.inFlight === 0) continue;
      link.checkPartialFrame(this.#ports.clock.monoMs());
      const { heardMs } = link;
      let silence = previous.get(link);
      if (silence === undefined || silence.heardMs !== heardMs || link.isCongested)
        silence = { heardMs, checks: 0, probed: new Set() };
      this.#silences.set(link, silence);
      const patience = Math.round((tuning.replyWait + link.roundTripMs) / tuning.silenceCheck);
      if (++silence.checks === patience) link.ping();
      else if (silence.checks >= 2 * patience) this.#probe(link, silence);
      this.start();
    }
  }

  /** Probes one group per check. That suffices, because a store's groups fail over together. */
  #probe(silent: Link, { heardMs, checks, probed }: Silence): void {
    const groups = groupsAwaitingLeader(silent);
    const group = groups[checks % groups.length];
    if (group === undefined) return;
    for (const storeId of group.replicas) {
      const link = this.#links.of(storeId);
      if (link === undefined || link === silent || probed.has(link)) continue;
      if (link.readiness(this.#ports.clock.monoMs()) !== 'open') continue;
      probed.add(link);
      new LeaderProbe((isLeader) => {
        probed.delete(link);
        if (!isLeader || silent.heardMs !== heardMs) return;
        silent.abandon(`the store is silent, and ${storeId} leads group ${group.gid}`);
        group.confirmLeader(storeId);
      }).send(link, group.gid);
    }
  }
}

function groupsAwaitingLeader(link: Link): Group[] {
  const groups = new Set<Group>();
  for (const request of link.pending.values()) {
    if (request instanceof Batch && request.lane.needsLeader) groups.add(request.lane.group);
  }
  return [...groups];
}
