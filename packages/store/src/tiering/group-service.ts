import { DecodeError, EMPTY_BYTES, type Start, type Task, utf8Encode } from '@flotilla/base';
import { type Reference, type ReferenceSlice, storedLength } from '@flotilla/kv';
import type { ControlValue } from '@flotilla/ports';
import { type AdminParams, type AdminReply, type ColdCheck, TierStep } from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { Relay } from '../admin/relay.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import { type DataReplica, isLedGroup } from '../node/data-replicas.ts';
import type { TierContext } from './context.ts';
import { commit, readState } from './group-steps.ts';
import {
  type GroupRequest,
  type MeasureReply,
  objectNumbers,
  type RelocateReply,
  type SliceReply,
  type UsageReply,
} from './messages.ts';
import type { PassDriver } from './pass-driver.ts';
import { runTierTask, TaskFailure, type TaskResult } from './task.ts';
import { loadId } from './value-cache.ts';
import type { ValueReader } from './value-reader.ts';

/** One call of `verifyCold` must end within the timeout of a forwarded request, and its problems must fit a reply. */
const VERIFY_LIMITS = { valuesMax: 256, coldBytesMax: 4_194_304 } as const;
const VERIFICATIONS_MAX = 8;

/** Answers the requests that need the state of a data group, on its leader. */
export class GroupService {
  readonly #context: TierContext;
  readonly #relay: Relay;
  readonly #passes: PassDriver;
  readonly #reader: ValueReader;
  /** The config of the last `usage` request for which each replica has committed an entry. */
  readonly #barriers = new WeakMap<DataReplica, number>();
  #verifications = 0;

  constructor(context: TierContext, relay: Relay, passes: PassDriver, reader: ValueReader) {
    this.#context = context;
    this.#relay = relay;
    this.#passes = passes;
    this.#reader = reader;
  }

  /** Returns an operation that sends the request to the group's leader, which may be this store. */
  call<T>(request: GroupRequest, read: (value: ControlValue) => T): Start<TaskResult<T>> {
    return (done) =>
      this.serve(request, 0, (reply) => {
        let result: TaskResult<T>;
        try {
          result = reply.ok ? { ok: true, value: read(reply.result) } : { ok: false, problem: reply.message };
        } catch (cause) {
          if (!(cause instanceof DecodeError)) throw cause;
          result = {
            ok: false,
            problem: `the reply of group ${request.gid} cannot be read: ${cause.message}`,
          };
        }
        done(result);
      });
  }

  serve(request: GroupRequest, hops: number, reply: Respond): void {
    const replica = this.#context.host.replica(request.gid);
    if (!isLedGroup(replica)) {
      this.#relay.toLeader(request.gid, { internal: 'tier', ...request }, hops, reply);
    } else if (request.step === 'relocate') {
      const objects = new Set(objectNumbers.decode(request.objects).keys());
      const hasEnded = this.#passes.relocate(replica, { id: request.id, objects });
      reply(success({ hasEnded } satisfies RelocateReply));
    } else {
      // The request may refer to the buffer of its connection.
      const cursor = new Uint8Array(request.cursor);
      const task: Task<object> =
        request.step === 'measure'
          ? this.#measure(replica, request.shard, cursor, request.prefix)
          : request.step === 'usage'
            ? this.#usage(replica, request.shard, cursor, request.config)
            : this.#references(replica, request.shard, cursor, request.time);
      runTierTask(this.#context, task, (result) => reply(replyOf(result)));
    }
  }

  verify(replica: DataReplica, { shard, cursor }: AdminParams['verifyCold'], reply: Respond): void {
    if (this.#verifications === VERIFICATIONS_MAX) {
      reply(failure('overloaded', 'the store is verifying other cold values: try again', 'backoff'));
      return;
    }
    this.#verifications++;
    runTierTask(this.#context, this.#verify(replica, shard, new Uint8Array(cursor)), (result) => {
      this.#verifications--;
      reply(replyOf(result));
    });
  }

  *#references(replica: DataReplica, shard: number, cursor: Uint8Array, time: number): Task<SliceReply> {
    // The log time of an idle group stands still.
    if (cursor.length === 0 && replica.machine.lastStamp < time)
      yield* commit(this.#context, replica, { step: TierStep.sample });
    const { references, ...slice } = yield* this.#slice(replica, shard, cursor);
    const sizes = new Map<string, number>();
    const savings = new Map<string, number>();
    for (const reference of references) {
      const { object, length } = reference;
      const stored = storedLength(reference);
      sizes.set(object, (sizes.get(object) ?? 0) + stored);
      if (stored < length) savings.set(object, (savings.get(object) ?? 0) + length - stored);
    }
    const ofEvents = new Map(sizes);
    for (const { object, isEvent } of references) if (!isEvent) ofEvents.delete(object);
    return {
      ...slice,
      objects: objectNumbers.encode(sizes),
      ofEvents: objectNumbers.encode(ofEvents),
      savings: objectNumbers.encode(savings),
    };
  }

  *#usage(replica: DataReplica, shard: number, cursor: Uint8Array, config: number): Task<UsageReply> {
    if (this.#barriers.get(replica) !== config) {
      // An offload that was proposed earlier is applied before this entry, or never.
      yield* commit(this.#context, replica, { step: TierStep.sample });
      this.#barriers.set(replica, config);
    }
    const { references, ...slice } = yield* this.#slice(replica, shard, cursor);
    const events = references.filter(({ isEvent }) => isEvent).length;
    return { ...slice, records: references.length - events, events };
  }

  *#measure(replica: DataReplica, shard: number, cursor: Uint8Array, prefix: string): Task<MeasureReply> {
    const slice = yield* readState(this.#context, replica, (bytesMax) =>
      replica.machine.tier.coldBytesUnder({ shard, cursor, bytesMax }, utf8Encode(prefix)),
    );
    if (slice === undefined) throw notServed(replica, shard);
    return slice;
  }

  *#verify(replica: DataReplica, shard: number, cursor: Uint8Array): Task<ColdCheck> {
    const { config, reportLoss } = this.#context;
    const { references, next, depth } = yield* this.#slice(replica, shard, cursor, VERIFY_LIMITS);
    if (depth !== shardMapOf(config()).depthOf(shard))
      throw new TaskFailure(`shard ${shard} is being split: verify the cold values when that has finished`);
    const failures = yield* this.#reader.readAll(references, (fetched) =>
      fetched.kind === 'value' ? undefined : fetched,
    );
    const lost = failures.flatMap((failed, at) => {
      if (failed === undefined) return [];
      const { kind, why } = failed;
      if (kind === 'unavailable') throw new TaskFailure(why);
      return [{ reference: references[at] as Reference, kind, why }];
    });
    if (lost.length > 0) {
      // An object may be deleted as soon as its stubs have been replaced.
      const current = new Set(
        (yield* this.#slice(replica, shard, cursor, VERIFY_LIMITS)).references.map(loadId),
      );
      if (!isLedGroup(replica) || lost.some(({ reference }) => !current.has(loadId(reference))))
        throw new TaskFailure(`shard ${shard} changed during the check`);
    }
    const lostRecords = lost.filter(({ reference }) => !reference.isEvent);
    const counted = references.filter(({ isEvent }, at) => !isEvent || failures[at] === undefined);
    for (const { why } of lostRecords) reportLoss(why);
    return {
      values: counted.length,
      bytes: counted.reduce((sum, { length }) => sum + length, 0),
      lostPreviousValues: lost.length - lostRecords.length,
      problems: lostRecords.map(({ reference: { key, object }, kind }) => ({
        key,
        object: this.#reader.nameOf(object),
        kind,
      })),
      more: next !== undefined,
      next: next ?? EMPTY_BYTES,
    };
  }

  *#slice(
    replica: DataReplica,
    shard: number,
    cursor: Uint8Array,
    limits?: typeof VERIFY_LIMITS,
  ): Task<ReferenceSlice> {
    const slice = yield* readState(this.#context, replica, (bytesMax) =>
      replica.machine.tier.references({ shard, cursor, bytesMax }, limits),
    );
    if (slice === undefined) throw notServed(replica, shard);
    return slice;
  }
}

function notServed({ group }: DataReplica, shard: number): TaskFailure {
  return new TaskFailure(`group ${group.gid} does not serve shard ${shard} now`);
}

function replyOf(result: TaskResult<object>): AdminReply {
  return result.ok ? success(result.value) : failure('unavailable', result.problem, 'backoff');
}
