import type { Replica } from '@flotilla/host';
import { allReplicas, type GroupRecord } from '@flotilla/wire';
import { Comparison } from './comparison.ts';
import {
  type CheckDone,
  groupRecord,
  type IntegrityContext,
  type Problem,
  quarantinedReplicas,
  schedule,
  unchecked,
  unreadableLog,
} from './context.ts';
import type { DigestSampler } from './digest-sampler.ts';
import { Scrub } from './scrub.ts';
import type { IntegrityStats } from './stats.ts';

/** A problem of a replica that is not quarantined. */
export interface Finding extends Problem {
  readonly replica: Replica;
  readonly generation: number;
}

/** Checks the replicas of this store one at a time: a scrub, then a comparison with the other members. */
export class Checker {
  readonly #context: IntegrityContext;
  readonly #sampler: DigestSampler;
  readonly #stats: IntegrityStats;
  /** Both queues hold each gid at most once. */
  readonly #urgent = new Map<number, CheckDone[]>();
  readonly #background = new Set<number>();
  readonly #findings = new Map<number, Finding>();
  /** The callers that wait for the running check; undefined while none runs. */
  #waiting: readonly CheckDone[] | undefined;
  #scrub: Scrub | undefined;

  constructor(context: IntegrityContext, sampler: DigestSampler, stats: IntegrityStats) {
    this.#context = context;
    this.#sampler = sampler;
    this.#stats = stats;
  }

  /** Requests an urgent check of a group. `done` receives the result of a check that starts after this call. */
  checkNow(gid: number, done: CheckDone): void {
    this.#urgent.set(gid, [...(this.#urgent.get(gid) ?? []), done]);
    this.#startNext();
  }

  checkInBackground(gid: number): void {
    this.#background.add(gid);
    this.#startNext();
  }

  /**
   * Returns the current findings, by group ID. A finding ends when its replica is quarantined or removed, installs a
   * snapshot, or passes the check.
   */
  findings(): ReadonlyMap<number, Finding> {
    for (const [gid, { replica, generation, stopsAtOnce }] of this.#findings) {
      const isSuspended = stopsAtOnce === true && this.#context.host.replica(gid) === replica;
      if ((replica.broken !== undefined && !isSuspended) || replica.generation !== generation)
        this.#findings.delete(gid);
    }
    return this.#findings;
  }

  /** Turns the group's finding, if any, into a quarantine. */
  quarantine(gid: number): void {
    const finding = this.findings().get(gid);
    if (finding === undefined) return;
    this.#findings.delete(gid);
    this.#context.host.quarantine(finding.replica, finding.detail);
  }

  stop(): void {
    this.#scrub?.close();
  }

  #startNext(): void {
    const [gid] = this.#urgent.size > 0 ? this.#urgent.keys() : this.#background;
    if (this.#waiting !== undefined || gid === undefined) return;
    const waiting = this.#urgent.get(gid) ?? [];
    this.#waiting = waiting;
    this.#urgent.delete(gid);
    this.#background.delete(gid);
    this.#check(gid, (result) => {
      const problem = result?.kind === 'unchecked' ? (this.#knownProblem(gid) ?? result) : result;
      this.#stats.checks[problem?.kind ?? 'verified']++;
      this.#context.ports.log.log('debug', 'replica-checked', {
        gid,
        result: problem?.kind ?? 'verified',
        why: problem?.detail ?? '',
      });
      this.#scrub = undefined;
      this.#waiting = undefined;
      for (const done of waiting) done(problem);
      schedule(this.#context, 0, () => this.#startNext());
    });
  }

  /**
   * Returns what is already known to be wrong with a replica. A check that cannot be completed does not hide what an
   * earlier one found.
   */
  #knownProblem(gid: number): Problem | undefined {
    const stopped = [...quarantinedReplicas(this.#context.host)].find(({ group }) => group.gid === gid);
    return this.findings().get(gid) ?? (stopped && { kind: 'quarantined', detail: stopped.why });
  }

  #check(gid: number, done: CheckDone): void {
    const replica = this.#context.host.replica(gid);
    if (replica === undefined || replica.broken !== undefined) {
      const unopened = [...this.#context.host.unopened()].find(({ group }) => group.gid === gid);
      done(unchecked(replica?.broken ?? unopened?.why ?? 'the replica does not exist on this store'));
      return;
    }
    const unreadable = unreadableLog(this.#context);
    if (unreadable?.replica === replica) {
      done(unchecked(unreadable.why));
      return;
    }
    const { generation } = replica;
    const finish: CheckDone = (problem) => {
      if (problem === undefined) this.#findings.delete(gid);
      else if (problem.kind !== 'unchecked') this.report({ ...problem, replica, generation });
      done(problem);
    };
    this.#scrub = new Scrub(this.#context, replica, {
      isUrgent: () => this.#urgent.size > 0 || (this.#waiting?.length ?? 0) > 0,
      onRead: (bytes) => {
        this.#stats.scrubbedBytes += bytes;
      },
      done: (problem) => (problem === undefined ? this.#compare(replica, finish) : finish(problem)),
    });
  }

  #compare(replica: Replica, done: CheckDone): void {
    const { gid } = replica.group;
    if (this.#findings.get(gid)?.kind === 'corrupt') this.#findings.delete(gid);
    const record = groupRecord(this.#context, gid);
    if (record !== undefined && isMember(replica, record)) {
      new Comparison(this.#context, this.#sampler, replica, record, done).start();
    } else {
      done(unchecked('the replica is being rebuilt or removed'));
    }
  }

  report(finding: Finding): void {
    const { host, ports } = this.#context;
    const { replica, kind, detail, stopsAtOnce } = finding;
    ports.log.log('error', 'integrity-finding', { group: replica.name, kind, why: detail });
    this.#findings.set(replica.group.gid, finding);
    // No checksum protects the readers of a divergent replica, and the comparison has just shown a quorum without it.
    if (kind === 'divergent') this.quarantine(replica.group.gid);
    else if (stopsAtOnce) host.suspend(replica, detail);
  }
}

function isMember({ group, raftId }: Replica, record: GroupRecord): boolean {
  return (
    record.incarnation === group.incarnation && allReplicas(record).some((place) => place.raftId === raftId)
  );
}
