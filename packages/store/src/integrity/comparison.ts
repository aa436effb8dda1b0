import type { StoreId } from '@flotilla/base';
import type { Replica } from '@flotilla/host';
import { type DigestSample, type GroupRecord, type ReplicaPlace, readDigestSamples } from '@flotilla/wire';
import {
  type CheckDone,
  type IntegrityContext,
  type Problem,
  quorumOf,
  remoteMembers,
  schedule,
  unchecked,
} from './context.ts';
import type { DigestSampler } from './digest-sampler.ts';
import { askPeer } from './peer-request.ts';

const POLL_MS = 100;
const TIMEOUT_MS = 10_000;

/** The digests of the members at one index. */
type Digests = Map<StoreId, string>;

/** Polls the members of a group until a majority has the same digest at an index that the local replica has sampled. */
export class Comparison {
  readonly #context: IntegrityContext;
  readonly #sampler: DigestSampler;
  readonly #replica: Replica;
  readonly #record: GroupRecord;
  readonly #done: CheckDone;
  readonly #firstIndex: number;
  readonly #deadlineMs: number;
  readonly #byIndex = new Map<number, Digests>();
  /** Why each member that is no longer polled could not be compared. */
  readonly #errors = new Map<StoreId, string>();
  #conflict: Problem | undefined;
  #isOver = false;

  constructor(
    context: IntegrityContext,
    sampler: DigestSampler,
    replica: Replica,
    record: GroupRecord,
    done: CheckDone,
  ) {
    this.#context = context;
    this.#sampler = sampler;
    this.#replica = replica;
    this.#record = record;
    this.#done = done;
    this.#firstIndex = replica.applied.index;
    this.#deadlineMs = context.ports.clock.monoMs() + TIMEOUT_MS;
  }

  start(): void {
    this.#evaluate();
    for (const member of remoteMembers(this.#context, this.#record)) this.#poll(member);
  }

  #poll(member: ReplicaPlace): void {
    if (this.#isOver) return;
    const { gid, incarnation } = this.#record;
    const { storeId, raftId } = member;
    askPeer(
      this.#context,
      storeId,
      { internal: 'digests', gid, incarnation, raftId },
      readDigestSamples,
      (reply) => {
        if (this.#isOver) return;
        if ('error' in reply) this.#errors.set(storeId, reply.error);
        else this.#add(storeId, reply.result);
        this.#evaluate();
        if ('result' in reply) schedule(this.#context, POLL_MS, () => this.#poll(member));
      },
    );
  }

  #add(storeId: StoreId, samples: readonly DigestSample[]): void {
    for (const { index, digest } of samples) {
      if (index < this.#firstIndex) continue;
      const digests: Digests = this.#byIndex.get(index) ?? new Map();
      this.#byIndex.set(index, digests.set(storeId, digest));
    }
  }

  #evaluate(): void {
    this.#add(this.#context.storeId, this.#sampler.request(this.#replica));
    for (const [index, digests] of this.#byIndex) this.#evaluateAt(index, digests);
    if (this.#replica.broken !== undefined) this.#giveUp(['the replica stopped']);
    if (this.#context.ports.clock.monoMs() > this.#deadlineMs) {
      this.#giveUp([`the replicas reached no common applied index in ${TIMEOUT_MS / 1_000} s`]);
    }
  }

  #evaluateAt(index: number, digests: Digests): void {
    const own = digests.get(this.#context.storeId);
    if (own === undefined) return;
    // The digest of a read replica does not count towards the majority.
    const all = this.#record.replicas.flatMap(({ storeId }) => digests.get(storeId) ?? []);
    const agreed = all.find(
      (digest) => all.filter((other) => other === digest).length >= quorumOf(this.#record),
    );
    if (agreed !== undefined) {
      this.#finish(agreed === own ? undefined : { kind: 'divergent', detail: describe(index, digests) });
      return;
    }
    if (all.some((digest) => digest !== own))
      this.#conflict = { kind: 'conflict', detail: describe(index, digests) };
    if (this.#record.replicas.every(({ storeId }) => digests.has(storeId) || this.#errors.has(storeId)))
      this.#giveUp([]);
  }

  #giveUp(reasons: readonly string[]): void {
    const why = [...this.#errors.values(), ...reasons].join('; ');
    this.#finish(this.#conflict ?? unchecked(`intact on disk, but not compared with a majority: ${why}`));
  }

  #finish(problem: Problem | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#done(problem);
  }
}

function describe(index: number, digests: Digests): string {
  const listed = [...digests].map(([storeId, digest]) => `${storeId} ${digest}`).sort();
  return `digests differ at index ${index}: ${listed.join(', ')}`;
}
