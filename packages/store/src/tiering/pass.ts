import { EMPTY_BYTES, equalBytes, startsWithBytes, type Task, Writer } from '@flotilla/base';
import { type Candidate, compressColdValue, compressionWork, type Reference, ShardState } from '@flotilla/kv';
import type { Random } from '@flotilla/ports';
import {
  makeObjectId,
  objectDeadline,
  type TierRule,
  TierStep,
  tierRuleFinder,
  type UploadEntry,
} from '@flotilla/wire';
import { lockPrefixesOf } from '@flotilla/wire/internal/placed-ranges';
import { prefixPlacementsOf } from '@flotilla/wire/internal/pools';
import type { DataReplica } from '../node/data-replicas.ts';
import type { Claims } from './claims.ts';
import type { TierContext } from './context.ts';
import { succeeded } from './destination.ts';
import { commit, inBackground, inEntries, readState } from './group-steps.ts';
import { changedBytes, recallValues } from './recall.ts';
import { TaskFailure } from './task.ts';
import type { ValueReader } from './value-reader.ts';

/** An entry names the values of this many background steps. Every replica reads them while it applies the entry. */
const STEPS_PER_ENTRY = 4;

export interface PassOptions {
  readonly replica: DataReplica;
  readonly shards: readonly number[];
  /** If present, the pass only moves the values of these objects to new ones. */
  readonly sparseObjects: ReadonlySet<string> | undefined;
  readonly reader: ValueReader;
  readonly claims: Claims;
  readonly random: Random;
}

interface PackedValue extends Candidate {
  readonly shard: number;
}

type PlacedValue = UploadEntry['values'][number] & { readonly shard: number; readonly length: number };

/** Applies the rules to some shards of a group that this store leads. It holds the values of one object at a time. */
export class Pass {
  readonly options: PassOptions;
  /** The number of the config at its start. */
  readonly firstConfig: number;
  shardsDone = 0;
  /** The shards that need another pass, and why. */
  readonly skipped: Map<number, string> = new Map();
  readonly #context: TierContext;
  #packed: PackedValue[] = [];
  #packedBytes = 0;
  #uploads = 0;

  constructor(context: TierContext, options: PassOptions) {
    this.#context = context;
    this.options = options;
    this.firstConfig = context.config().number;
  }

  *run(): Task {
    const { replica, shards, sparseObjects } = this.options;
    // Commit an age sample first, so that recent writes get an age. Once it is applied, no entry of an abandoned pass
    // is pending.
    yield* commit(this.#context, replica, { step: TierStep.sample });
    for (const shard of shards) {
      if (sparseObjects !== undefined) yield* this.#relocate(shard, sparseObjects);
      else {
        if (this.#rules.some(({ afterMs }) => afterMs === undefined)) yield* this.#recall(shard);
        if (this.#rules.some(({ afterMs }) => afterMs !== undefined)) yield* this.#offload(shard);
      }
      this.shardsDone++;
    }
    yield* this.#upload();
  }

  /** The current ones, so that a removed rule ends its offloads at once. */
  get #rules(): readonly TierRule[] {
    return this.#context.tiering()?.rules ?? [];
  }

  get #logTime(): number {
    return Math.max(this.#context.logTime(), this.options.replica.machine.newestTime);
  }

  #entryBytes = (): number => STEPS_PER_ENTRY * this.#context.host.background.stepBytes('tier');

  /** Skips the shard if it cannot be changed now. */
  #isOpen(shard: number): boolean {
    const { machine } = this.options.replica;
    const status = machine.shard(shard);
    if (machine.restoring(shard) !== undefined) this.skipped.set(shard, `shard ${shard} is being restored`);
    else if (status?.state === ShardState.serving && status.openExport === undefined) return true;
    else this.skipped.set(shard, `shard ${shard} is moving`);
    return false;
  }

  *#offload(shard: number): Task {
    const { replica } = this.options;
    for (let next: Uint8Array | undefined = EMPTY_BYTES; next !== undefined;) {
      const cursor: Uint8Array = next;
      const slice = yield* readState(this.#context, replica, (bytesMax) =>
        replica.machine.tier.candidates({ shard, cursor, bytesMax }, this.#rules, this.#logTime),
      );
      if (!this.#isOpen(shard) || slice === undefined) return;
      // The controller keeps tiering rules only from the keys under a placed prefix, not from its elections.
      const placed = prefixPlacementsOf(this.#context.config()).flatMap(({ prefix }) =>
        lockPrefixesOf(prefix),
      );
      for (const candidate of slice.candidates)
        if (!placed.some((prefix) => startsWithBytes(candidate.key, prefix)))
          yield* this.#pack({ ...candidate, shard });
      next = slice.next;
    }
  }

  *#recall(shard: number): Task {
    const ruleOf = tierRuleFinder(this.#rules);
    const staysLocal = ({ key }: Reference): boolean => {
      const rule = ruleOf(key);
      return rule !== undefined && rule.afterMs === undefined;
    };
    yield* this.#fetch(shard, staysLocal, (values) =>
      recallValues(this.#context, this.options.replica, shard, values),
    );
  }

  *#relocate(shard: number, objects: ReadonlySet<string>): Task {
    yield* this.#fetch(
      shard,
      ({ object }) => objects.has(object),
      (values) => this.#packAll(shard, values),
    );
  }

  /** Passes the selected cold values of a shard's records to `use`, a bounded amount at a time. */
  *#fetch(
    shard: number,
    isSelected: (reference: Reference) => boolean,
    use: (values: readonly Candidate[]) => Task,
  ): Task {
    const { replica, reader } = this.options;
    if (!this.#isOpen(shard) || replica.machine.shard(shard)?.coldBytes === undefined) return;
    for (let next: Uint8Array | undefined = EMPTY_BYTES; next !== undefined;) {
      const cursor: Uint8Array = next;
      const slice = yield* readState(this.#context, replica, (bytesMax) =>
        replica.machine.tier.references({ shard, cursor, bytesMax }),
      );
      if (!this.#isOpen(shard) || slice === undefined) return;
      const selected = slice.references.filter((reference) => !reference.isEvent && isSelected(reference));
      for (const references of inEntries(selected, ({ length }) => length, this.#entryBytes)) {
        const values: Candidate[] = [];
        for (const [at, fetched] of (yield* reader.readAll(references, (each) => each)).entries()) {
          const { key, hash } = references[at] as Reference;
          if (fetched.kind === 'value') values.push({ key, hash, value: fetched.bytes });
          else if (fetched.kind === 'unavailable') throw new TaskFailure(fetched.why);
          else this.skipped.set(shard, `${fetched.why}; see flotilla verify --cold`);
        }
        yield* inBackground(this.#context, () => undefined);
        yield* use(values);
      }
      next = slice.next;
    }
  }

  *#packAll(shard: number, values: readonly Candidate[]): Task {
    for (const value of values) yield* this.#pack({ ...value, shard });
  }

  *#pack(packed: PackedValue): Task {
    this.#packed.push(packed);
    this.#packedBytes += packed.key.length + packed.value.length;
    if (this.#packedBytes >= this.#context.tuning.objectBytes) yield* this.#upload();
  }

  /** Turns the packed values into the bytes of an object. */
  *#encode(): Task<{ readonly bytes: Uint8Array; readonly placed: readonly PlacedValue[] }> {
    const { host, ports } = this.#context;
    const { compressor } = ports;
    const out = new Writer(this.#packedBytes);
    const placed: PlacedValue[] = [];
    const stepBytes = (): number => host.background.stepBytes('tier');
    for (const values of inEntries(this.#packed, ({ value }) => compressionWork(value.length), stepBytes)) {
      yield* inBackground(this.#context, () => {
        for (const { shard, key, hash, value } of values) {
          const compressed = compressor && compressColdValue(compressor, value);
          placed.push({
            shard,
            key,
            hash,
            offset: out.length,
            length: value.length,
            compressedLength: compressed?.length,
          });
          out.raw(compressed ?? value);
        }
      });
    }
    this.#packed = [];
    this.#packedBytes = 0;
    return { bytes: out.take(), placed };
  }

  /**
   * Uploads the packed values, and commits their stubs. No entry may refer to the object before it has been read
   * back.
   */
  *#upload(): Task {
    if (this.#packed.length === 0) return;
    const { destination, tuning } = this.#context;
    const { reader, claims, random } = this.options;
    const { bytes, placed } = yield* this.#encode();
    yield* claims.beforeUpload(this.#uploads++ === 0);
    const object = makeObjectId(this.#logTime + tuning.uploadLifeMs, random);
    const name = reader.nameOf(object);
    yield* succeeded<void>(`write ${name}`, (done) => destination.put(name, bytes, done));
    yield* this.#verify(name, bytes);
    for (const [shard, inShard] of Map.groupBy(placed, ({ shard }) => shard)) {
      for (const values of inEntries(inShard, ({ length }) => length, this.#entryBytes))
        yield* this.#refer(shard, object, values);
    }
  }

  *#verify(name: string, bytes: Uint8Array): Task {
    const stored = yield* succeeded<Uint8Array>(`read back ${name}`, (done) =>
      this.#context.destination.read(name, 0, bytes.length, done),
    );
    for (let at = 0; at < bytes.length;) {
      const from = at;
      const isEqual = yield* inBackground(this.#context, (bytesMax) => {
        at += STEPS_PER_ENTRY * bytesMax;
        return equalBytes(stored.subarray(from, at), bytes.subarray(from, at));
      });
      if (!isEqual)
        throw new TaskFailure(`the object store returned other bytes than were written to ${name}`);
    }
  }

  *#refer(shard: number, object: string, values: readonly PlacedValue[]): Task {
    const { replica, sparseObjects, claims } = this.options;
    const step = sparseObjects === undefined ? TierStep.offload : TierStep.relocate;
    yield* inBackground(this.#context, () => undefined);
    const changed = yield* commit(this.#context, replica, { step, shard, object, values });
    claims.noteReferences();
    if (step === TierStep.offload)
      this.#context.counters.offloadedBytes += changedBytes(
        values.map(({ length }) => length),
        changed,
      );
    // Values that have been overwritten meanwhile are skipped too, which needs no further pass.
    if (changed < values.length && this.#isOpen(shard) && this.#logTime >= objectDeadline(object))
      throw new TaskFailure('an upload took too long: check the bandwidth to the object store');
  }
}
