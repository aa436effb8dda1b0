import { assert, must } from '@flotilla/base';
import { splitEntry, upgradeEntry } from '@flotilla/kv';
import { encodeFilter, limits, MoveStep, Op, type Result, type SplitEntry, Status } from '@flotilla/wire';
import { keyRule } from '@flotilla/wire/internal/extent';
import { Interner } from '../interner.ts';
import type { Bounds, Call } from './bounds.ts';
import { type Change, changesBetween } from './checks.ts';
import { type Client, commandOf, type Request, type Routes, receive, startCall } from './clients.ts';
import { ALL_KEYS, Group, keyBytes, type ShardView } from './group.ts';
import { Layout } from './layout.ts';

export interface State {
  /** The numbers of the stored states of groups 1 and 2. */
  readonly groups: readonly number[];
  readonly stage: number;
  /** The stages that ended without a split. */
  readonly cancelled: readonly number[];
  readonly clients: readonly Client[];
  /** Every request ever sent, as JSON in sorted order. Each may arrive at any time and any number of times. */
  readonly sent: readonly string[];
  readonly history: readonly Change[];
}

export interface Transition {
  readonly words: string;
  /** Throws if a replica would stop. */
  readonly next: () => State;
}

/** Writes the keys that exist at the start. */
const LOADER = 25;

/** The config number of a stage. The gaps leave a log index for each shard. */
function idOf(stage: number): number {
  return 10 * (stage + 1);
}

/**
 * Splits in two real data groups (docs/internals/sharding.md). Each split entry copies one item. A group restarts before every entry, and
 * must look the same to clients before and after a restart.
 */
export class SplitModel {
  readonly #bounds: Bounds;
  /** By the cancelled stages. */
  readonly #layouts = new Map<string, Layout>();
  readonly #stored = new Interner();
  readonly #views: (readonly ShardView[])[] = [];
  /** By stored state and entry. */
  readonly #applied = new Map<string, { readonly stored: number; readonly result: Result | undefined }>();

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  initial(): State {
    const groups = firstGroups(this.#bounds).map((group, at) => this.#save(at, group));
    let state: State = { groups, stage: 0, cancelled: [], clients: [], sent: [], history: [] };
    for (const [seq, key] of this.#bounds.keys.entries())
      [state] = this.#deliver(state, {
        op: 'append',
        client: LOADER,
        seq,
        ...this.layout(state).placeOf(key, 0),
        key,
      });
    const clients = this.#bounds.calls.map((call, at) => startCall(call, at, this.#routes(state)));
    return withSent(
      { ...state, clients },
      clients.flatMap(({ pending }) => pending),
    );
  }

  layout({ cancelled }: State): Layout {
    const name = cancelled.join();
    const layout = this.#layouts.get(name) ?? new Layout(this.#bounds, cancelled);
    this.#layouts.set(name, layout);
    return layout;
  }

  shards({ groups }: State): ShardView[] {
    return groups.flatMap((stored) => this.#views[stored] ?? []);
  }

  isFinished(state: State): boolean {
    const isIdle =
      state.clients.every(({ pending }) => pending.length === 0) &&
      this.shards(state).every(({ intents }) => intents.length === 0);
    return isIdle && state.stage === this.#bounds.stages.length;
  }

  *transitions(state: State): Generator<Transition> {
    yield* this.#stageTransitions(state);
    for (const request of state.clients.flatMap(({ pending }) => pending))
      yield { words: `${JSON.stringify(request)} is answered`, next: () => this.#answer(state, request) };
    for (const text of state.sent)
      yield {
        words: `${text} arrives, and its answer is lost`,
        next: () => this.#deliver(state, JSON.parse(text) as Request)[0],
      };
    for (const { shard, intents } of this.shards(state)) {
      for (const intent of intents) {
        // Only a first attempt is aborted while its client waits, which bounds the number of attempts.
        if (intent.seq > 0 && state.clients[intent.client]?.pending[0]?.seq === intent.seq) continue;
        yield {
          words: `shard ${shard} settles ${JSON.stringify(intent)}`,
          next: () => this.#settle(state, shard, intent),
        };
      }
    }
  }

  *#stageTransitions(state: State): Generator<Transition> {
    for (const [number, stage] of this.#bounds.stages.slice(0, state.stage + 1).entries()) {
      if ('move' in stage) {
        if (number === state.stage)
          yield { words: `shard ${stage.move} moves`, next: () => this.#move(state, stage.move) };
        continue;
      }
      for (const entry of this.#entries(state, number)) {
        for (const at of state.groups.keys()) {
          const words = `group ${at + 1}: split entry ${JSON.stringify(entry)}`;
          const apply = (group: Group): undefined =>
            void group.apply(splitEntry(entry), entry.id + entry.shard);
          yield { words, next: () => this.#endStage(this.#run(state, at, words, apply)[0]) };
        }
      }
    }
  }

  #entries(state: State, number: number): SplitEntry[] {
    const stage = this.#bounds.stages[number];
    const common = { id: idOf(number), bytesMax: 1 };
    if (stage === undefined || 'move' in stage) return [];
    if ('split' in stage) return stage.split.map((shard) => ({ ...common, shard, depth: stage.depth }));
    const { at, upper, ...parent } = must(this.layout(state).keySplits.get(number), 'a split');
    const entry = { ...common, ...parent, division: { rule: keyRule(keyBytes(at)), upper } };
    return stage.mayCancel ? [entry, { ...common, ...parent, cancel: true }] : [entry];
  }

  /** The fence tells that a split has ended, and the depth tells how. */
  #endStage(state: State): State {
    const { stage, cancelled } = state;
    const entries = this.#entries(state, stage);
    const parents = this.shards(state).filter(({ shard }) => entries.some((entry) => entry.shard === shard));
    if (parents.length === 0 || parents.some(({ fence }) => fence < idOf(stage))) return state;
    const isCancelled = parents.some(({ depth }) => depth === entries[0]?.depth);
    return { ...state, stage: stage + 1, cancelled: isCancelled ? [...cancelled, stage] : cancelled };
  }

  #move(state: State, shard: number): State {
    const groups = state.groups.map((stored, at) => this.#open(at, stored));
    const from = this.#groupOf(state, shard);
    must(groups[from], 'a source').moveTo(must(groups[1 - from], 'a target'), shard, idOf(state.stage));
    return { ...state, groups: groups.map((group, at) => this.#save(at, group)), stage: state.stage + 1 };
  }

  #answer(state: State, request: Request): State {
    const [next, result] = this.#deliver(state, request);
    const at = request.client;
    const client = receive(
      this.#bounds.calls[at] as Call,
      state.clients[at] as Client,
      request,
      result,
      this.#routes(next),
    );
    return withSent({ ...next, clients: next.clients.with(at, client) }, client.pending);
  }

  #settle(state: State, shard: number, { client, seq, home }: ShardView['intents'][number]): State {
    const [next, { status }] = this.#deliver(state, { op: 'settle', client, seq, shard: home, depth: 0 });
    if (status !== Status.ok && status !== Status.transactionFailed) return next;
    return withSent(next, [{ op: 'resolve', client, seq, shard, depth: 0, commits: status === Status.ok }]);
  }

  #deliver(state: State, request: Request): [State, Result] {
    const { client, shard } = request;
    const [next, result] = this.#run(state, this.#groupOf(state, shard), JSON.stringify(request), (group) =>
      group.command(client, commandOf(request)),
    );
    const changes = next === state ? [] : changesBetween(this.shards(state), this.shards(next));
    const history = [...state.history, ...changes.map((change) => ({ ...change, client }))].sort(
      (left, right) => left.key - right.key,
    );
    return [changes.length === 0 ? next : { ...next, history }, must(result, 'the result of a command')];
  }

  #routes(state: State): Routes {
    return { groupOf: (shard) => this.#groupOf(state, shard), layout: this.layout(state) };
  }

  #groupOf({ groups }: State, shard: number): number {
    return groups.findIndex((stored) => this.#views[stored]?.some((each) => each.shard === shard));
  }

  #run(
    state: State,
    at: number,
    name: string,
    apply: (group: Group) => Result | undefined,
  ): [State, Result | undefined] {
    const before = must(state.groups[at], 'a group that serves the shard');
    const key = `${before} ${name}`;
    let after = this.#applied.get(key);
    if (after === undefined) {
      const group = this.#open(at, before);
      after = { result: apply(group), stored: this.#save(at, group) };
      this.#applied.set(key, after);
    }
    return [
      after.stored === before ? state : { ...state, groups: state.groups.with(at, after.stored) },
      after.result,
    ];
  }

  #open(at: number, stored: number): Group {
    return new Group(at + 1, this.#bounds.layout, this.#stored.bytes(stored));
  }

  #save(at: number, group: Group): number {
    const stored = this.#stored.number(group.stored());
    if (this.#views[stored] !== undefined) return stored;
    const view = this.#open(at, stored).view();
    assert(JSON.stringify(group.view()) === JSON.stringify(view), 'a restart changes what clients see');
    this.#views[stored] = view;
    return stored;
  }
}

/** Group 1 serves shard 0, and group 2 shard 1. Both shards have a feed. */
function firstGroups({ layout }: Bounds): Group[] {
  const [first, second] = [new Group(1, layout), new Group(2, layout)];
  const assign = (group: Group, shard: number): void => {
    group.step({ step: MoveStep.activateEmpty, moveId: 1, shard, epoch: 1 });
    group.command(LOADER, { op: Op.openFeed, shard, value: encodeFilter(ALL_KEYS) });
  };
  for (const group of [first, second]) group.apply(upgradeEntry(layout === 'range' ? 5 : 2));
  assign(first, 0);
  if (layout === 'range') {
    const division = { rule: keyRule(keyBytes(1)), upper: 1 };
    first.apply(splitEntry({ id: 2, shard: 0, depth: 0, bytesMax: limits.splitStepBytes, division }), 2);
    first.moveTo(second, 1, 3);
  } else {
    assign(second, 1);
  }
  return [first, second];
}

function withSent(state: State, requests: readonly Request[]): State {
  return {
    ...state,
    sent: [...new Set([...state.sent, ...requests.map((request) => JSON.stringify(request))])].sort(),
  };
}
