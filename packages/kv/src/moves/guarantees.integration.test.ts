import { compareBytes, Prng, Writer, Xxh64 } from '@flotilla/base';
import {
  CopyRequestKind,
  ItemKind,
  limits,
  MoveAnswer,
  type MoveEntry,
  type MoveOutcome,
  MoveReplyStatus,
  MoveStep,
  sealDelta,
  sealPage,
  sessionLimits,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { prepareBatch } from '../commands/prepare.ts';
import { ShardState } from '../shards/shard.ts';
import type { StagingStatus } from '../shards/shard-status.ts';
import {
  changeIndexOf,
  contentOf,
  deltaIn,
  digestsOf,
  itemsIn,
  itemText,
  pageIn,
  revisionOf,
  type SeenItem,
  storedUnder,
} from '../testing/contents.ts';
import { LoggedGroup } from '../testing/logged-group.ts';
import type { KvRig } from '../testing/rig.ts';
import { encode, Workload } from '../testing/workload.ts';

// Checks the `pos` invariant: every staged item either equals the source's current item or has a source
// revision above `pos`. The workload has random writes, lagging source replicas, index trims, restarted
// imports, replica restarts, and chunks that are split, lost, duplicated and delayed.

const M = 10;
const OF = { moveId: M, shard: 0 };

interface Known {
  readonly revision: number;
  /** Undefined if the item was deleted. */
  readonly stored: string | undefined;
}

class Scenario {
  readonly random: Prng;
  readonly source: LoggedGroup = new LoggedGroup(7, [1, 1 << 20, 1 << 20]);
  readonly target: LoggedGroup = new LoggedGroup(8, [1 << 20, 1]);
  readonly workload: Workload;
  now = 1_000_000;
  /** Log index of the `BeginExport` entry, which is the generation of the change index. */
  exportedAt = 0;
  /** The last state of every item that the source ever had. */
  readonly history: Map<string, Known> = new Map();
  /** Steps that were sent and may be redelivered. */
  readonly sent: MoveEntry[] = [];
  importRestarts = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.workload = new Workload(this.random.fork('workload'), [0]);
    this.sourceStep({ step: MoveStep.activateEmpty, moveId: 1, shard: 0, epoch: 1 });
  }

  sourceStep(step: MoveEntry): MoveOutcome {
    return this.source.step(step, this.now);
  }

  targetStep(step: MoveEntry): MoveOutcome {
    return this.target.step(step, this.now);
  }

  get revision(): number {
    return this.source.newest.group.shard(0)?.revision ?? 0;
  }

  get staging(): StagingStatus | undefined {
    return this.target.newest.group.shard(0)?.staging;
  }

  write(): void {
    const { random } = this;
    if (random.chance(0.3)) this.now += random.below(3000);
    if (random.chance(0.01)) this.now += sessionLimits.life / 2;
    const expiryEntry = random.chance(0.2) ? this.source.newest.group.timeEntry(this.now) : undefined;
    if (expiryEntry !== undefined) this.#propose(expiryEntry);
    const sent = this.workload.batch(this.now);
    // One command per entry, so that the history observes every revision.
    for (const command of sent.commands) {
      const entry = encode({ ...sent, commands: [command] });
      expect(prepareBatch(entry, this.now)).toBeUndefined();
      this.#propose(entry);
    }
  }

  #propose(entry: Uint8Array): void {
    this.source.propose(entry);
    this.#updateHistory();
  }

  /** Updates the history after an entry. */
  #updateHistory(): void {
    const { revision } = this;
    const present = presentIn(this.source.newest);
    for (const [item, known] of present) this.history.set(item, known);
    for (const [item, known] of this.history) {
      if (!present.has(item) && known.stored !== undefined)
        this.history.set(item, { revision, stored: undefined });
    }
  }

  /** Picks a random replica and may advance, restart or flush it. */
  someReplica(group: LoggedGroup): KvRig {
    const { random } = this;
    const replica = group.replicas[random.below(group.replicas.length)] as KvRig;
    if (random.chance(0.7)) group.advance(replica, random.below(30));
    if (random.chance(0.1)) replica.restart();
    else if (random.chance(0.2)) replica.group.flush();
    return replica;
  }

  /** Fetches the page at a cursor and truncates it at random. */
  page(replica: KvRig, cursor: Uint8Array, minView: number): MoveEntry | undefined {
    const reply = replica.group.answer({
      kind: CopyRequestKind.page,
      ...OF,
      cursor,
      minView,
      bytesMax: limits.importPieceBytes,
    });
    if (reply.verdict !== MoveReplyStatus.page) return undefined;
    const page = pageIn(reply.page);
    const items = itemsIn(page.items);
    expect(reply.openBytes).toBeGreaterThanOrEqual(0);
    const count = this.random.below(items.length + 1);
    const next = items[count];
    if (next === undefined || (count === 0 && this.random.chance(0.9))) {
      return { step: MoveStep.importChunk, ...OF, page: reply.page };
    }
    const nextCursor = Uint8Array.of(next.kind, ...next.name);
    if (compareBytes(nextCursor, cursor) <= 0) return undefined;
    const cut = { ...page, items: encodeItems(items.slice(0, count)), next: nextCursor, isLast: false };
    return { step: MoveStep.importChunk, ...OF, page: sealPage(cut, new Xxh64()) };
  }

  /** Fetches the changes after a revision and truncates them at a random revision. */
  delta(replica: KvRig, from: number): MoveEntry | 'gone' | undefined {
    const reply = replica.group.answer({
      kind: CopyRequestKind.changes,
      ...OF,
      from,
      bytesMax: limits.importPieceBytes,
    });
    if (reply.verdict === MoveReplyStatus.gone) return 'gone';
    if (reply.verdict !== MoveReplyStatus.changes || reply.delta.length === 0) return undefined;
    const delta = deltaIn(reply.delta);
    expect(delta.to).toBeLessThanOrEqual(replica.group.shard(0)?.revision ?? 0);
    if (this.random.chance(0.5)) return { step: MoveStep.importDelta, ...OF, delta: reply.delta };
    const to = from + 1 + this.random.below(delta.to - from);
    // Items changed after `to` may be either included or omitted.
    const items = itemsIn(delta.items).filter(({ revision }) => revision <= to || this.random.chance(0.5));
    const cut = sealDelta({ ...delta, to, items: encodeItems(items) }, new Xxh64());
    return { step: MoveStep.importDelta, ...OF, delta: cut };
  }

  beginImport(base: number): void {
    this.targetStep({
      step: MoveStep.beginImport,
      ...OF,
      epoch: 2,
      sourceGid: 7,
      sourceIncarnation: 1,
      base,
    });
  }

  /** Approximates the next action of the target's leader. */
  pull(): void {
    const { staging, random } = this;
    if (staging === undefined) return;
    const replica = this.someReplica(this.source);
    const isFaulty = random.chance(0.1);
    let step: MoveEntry | 'gone' | undefined;
    if (!staging.isComplete && random.chance(0.6)) {
      // A faulty driver accepts a page that is too old, which the target must reject.
      step = this.page(replica, staging.cursor, isFaulty ? 0 : staging.pos);
    } else {
      const from = isFaulty ? random.below(staging.pos + 1) : staging.pos;
      step = this.delta(replica, from);
      if (step === 'gone' && !isFaulty) {
        this.importRestarts++;
        this.beginImport(this.source.newest.group.shard(0)?.openExport?.r0 ?? 0);
      }
    }
    if (typeof step !== 'object') return;
    this.sent.push(step);
    if (random.chance(0.8)) this.targetStep(step);
  }

  redeliver(): void {
    const { sent, random } = this;
    if (sent.length > 0) this.targetStep(sent[random.below(sent.length)] as MoveEntry);
  }

  checkInvariant(): void {
    const { staging } = this;
    if (staging === undefined) return;
    const staged = presentIn(this.target.newest);
    for (const [item, known] of this.history) {
      if (!isBefore(item, staging.cursor)) {
        expect(staged.has(item), 'an item beyond the cursor is staged').toBe(false);
        continue;
      }
      const isEqual = staged.get(item)?.stored === known.stored;
      expect(isEqual || known.revision > staging.pos, `${item}: ${JSON.stringify(known)}`).toBe(true);
    }
    for (const item of staged.keys()) expect(this.history.has(item)).toBe(true);
    expect(this.target.newest.group.digest(0)).toEqual(digestsOf(this.target.newest, 0));
  }

  /** Checks that the replica's index has every change after r0 and that its recorded weight is correct. */
  checkIndex(replica: KvRig): void {
    const status = replica.group.shard(0);
    if (status?.openExport === undefined || replica.index < this.exportedAt) return;
    const { r0 } = status.openExport;
    const entries = changeIndexOf(replica, 0, this.exportedAt);
    const bytes = replica.group.shard(0)?.openExport?.bytes;
    expect(entries.reduce((sum, entry) => sum + entry.weight, 0)).toBe(bytes);
    const noted = new Set(entries.map(({ revision, item }) => `${item}@${revision}`));
    for (const [item, { revision }] of presentIn(replica)) {
      if (revision > r0) expect(noted.has(`${item}@${revision}`), `${item}@${revision}`).toBe(true);
    }
    if (replica !== this.source.newest) return;
    for (const [item, { revision }] of this.history) {
      if (revision > r0) expect(noted.has(`${item}@${revision}`), `${item}@${revision}`).toBe(true);
    }
  }
}

/** Stored records and rows of the shard's copy. */
function presentIn(rig: KvRig): Map<string, Known> {
  const generation = rig.group.shard(0)?.generation ?? 0;
  const items = new Map<string, Known>();
  for (const { kind, name, value } of storedUnder(rig, 0, generation)) {
    if (kind !== ItemKind.record && kind !== ItemKind.row) continue;
    items.set(itemText(kind, name), { revision: revisionOf(kind, value), stored: value.toHex() });
  }
  return items;
}

/** Item texts begin with their kind, as cursors do. */
function isBefore(item: string, cursor: Uint8Array): boolean {
  const [kind, name] = item.split(' ') as [string, string];
  const position = `0${kind}${name}`;
  return position < cursor.toHex();
}

function encodeItems(items: readonly SeenItem[]): Uint8Array {
  const out = new Writer(256);
  for (const { kind, name, stored, revision } of items) {
    out.u8(stored === undefined ? kind + 2 : kind);
    out.bytes16(name);
    if (stored === undefined) out.u53(revision);
    else out.bytes32(stored);
  }
  return out.finish();
}

const restarts: number[] = [];

test.each(Array.from({ length: 60 }, (_, seed) => seed + 1))(
  'every staged item is current or has a pending change (seed %i)',
  (seed) => {
    const scenario = new Scenario(seed);
    const { random, source, target } = scenario;
    for (let count = random.below(30); count > 0; count--) scenario.write();
    scenario.sourceStep({ step: MoveStep.beginExport, ...OF, epoch: 2 });
    scenario.exportedAt = source.newest.index;
    scenario.beginImport(scenario.revision);

    for (let turn = 0; turn < 150; turn++) {
      const dice = random.below(100);
      if (dice < 45) scenario.write();
      else if (dice < 85) scenario.pull();
      else if (dice < 92) scenario.redeliver();
      else if (dice < 94) {
        const to = random.below(scenario.revision + 2);
        scenario.sourceStep({ step: MoveStep.trimExport, ...OF, to });
      } else scenario.someReplica(target);
      if (turn % 3 === 0) scenario.checkInvariant();
      if (turn % 10 === 0) for (const replica of source.replicas) scenario.checkIndex(replica);
    }
    restarts.push(scenario.importRestarts);

    // The move must complete even though writes continue.
    for (let turn = 0; !isDone(scenario); turn++) {
      expect(turn, 'the move did not complete').toBeLessThan(500);
      if (turn < 20 && source.newest.group.shard(0)?.state === ShardState.serving) scenario.write();
      if (turn > 50) source.catchUp();
      scenario.pull();
      scenario.checkInvariant();
      scenario.redeliver();
    }
    expect(target.newest.group.shard(0)).toMatchObject({
      state: ShardState.serving,
      revision: scenario.revision,
    });
    expect(contentOf(target.newest, 0)).toEqual(contentOf(source.newest, 0));
    expect(target.newest.group.digest(0)).toEqual(digestsOf(target.newest, 0));
    expect(target.newest.group.shard(0)).toMatchObject(counts(source.newest));
    // Within each group, replicas hold identical bytes regardless of flush timing.
    for (const group of [source, target]) {
      group.catchUp();
      for (const replica of group.replicas) {
        replica.group.durable(replica.index);
        expect(replica.dump()).toEqual(group.newest.dump());
        expect([...replica.group.shards()]).toEqual([...group.newest.group.shards()]);
      }
    }
  },
);

test('some seeds restarted the import', () => {
  expect(restarts.filter((count) => count > 0).length).toBeGreaterThan(5);
});

function counts(rig: KvRig): object {
  const { recordCount, recordBytes, rowCount } = rig.group.shard(0) ?? {};
  return { recordCount, recordBytes, rowCount };
}

/** Tries to freeze and activate once the copy is complete. Returns whether the target is serving. */
function isDone(scenario: Scenario): boolean {
  const { staging } = scenario;
  if (staging === undefined) return scenario.target.newest.group.shard(0)?.state === ShardState.serving;
  if (!staging.isComplete) return false;
  const { pos } = staging;
  const outcome = scenario.sourceStep({ step: MoveStep.freeze, ...OF, epoch: 2, pos, target: 8 });
  if (outcome.answer !== MoveAnswer.frozen) return false;
  if (outcome.delta.length > 0 && scenario.random.chance(0.3)) {
    scenario.targetStep({ step: MoveStep.importDelta, ...OF, delta: outcome.delta });
  }
  const activated = scenario.targetStep({ step: MoveStep.activate, ...OF, ...outcome.facts });
  expect(activated.answer).not.toBe(MoveAnswer.digest);
  return activated.answer === MoveAnswer.active;
}
