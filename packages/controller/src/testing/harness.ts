import { assert, Writer } from '@flotilla/base';
import { MemoryStore } from '@flotilla/ports/testing';
import { type ClusterConfig, type GroupRecord, MovePhase, type StoreInfo } from '@flotilla/wire';
import { type ControllerCommand, encodeControllerEntry } from '../commands/command.ts';
import { type ControllerResponse, decodeControllerResponse } from '../commands/response.ts';
import type { ReportedMove } from '../commands/settle.ts';
import { ControllerGroup } from '../controller-group.ts';
import { stampControllerEntry } from '../format.ts';
import type { MembersCommand } from '../membership/members.ts';
import { homeOf } from '../planner/intents.ts';
import { jsonCodec } from './json-codec.ts';

export interface HarnessOptions {
  readonly prefix?: Uint8Array;
}

/** One replica of the controller group, driven command by command. */
export class ControllerHarness {
  readonly store: MemoryStore = new MemoryStore();
  readonly prefix: Uint8Array;
  group: ControllerGroup;
  index = 0;
  stamp = 1_000_000;

  constructor(options: HarnessOptions = {}) {
    this.prefix = options.prefix ?? Uint8Array.of(7, 0, 255);
    this.group = this.#open();
  }

  #open(): ControllerGroup {
    const group = new ControllerGroup({ store: this.store, prefix: this.prefix, codec: jsonCodec });
    group.load();
    return group;
  }

  /** Simulates a restart by discarding all in-memory state. */
  reload(): void {
    this.group.flush();
    this.group = this.#open();
  }

  get config(): ClusterConfig {
    return this.group.config;
  }

  run(command: ControllerCommand, requestId = '', author = 'tester'): ControllerResponse {
    const entry = encodeControllerEntry(jsonCodec, command, requestId, author);
    stampControllerEntry(entry, this.stamp);
    return this.apply(entry);
  }

  apply(entry: Uint8Array): ControllerResponse {
    const out = new Writer();
    this.index++;
    this.group.apply(this.index, entry, out);
    return decodeControllerResponse(jsonCodec, out.finish());
  }

  /** Runs a command that must succeed. */
  ok(command: ControllerCommand, requestId = ''): ControllerResponse & { readonly ok: true } {
    const answer = this.run(command, requestId);
    assert(answer.ok, () => `refused: ${answer.message}`);
    return answer;
  }

  /** Bootstraps a cluster of stores `s1` to `s<count>`, with the controller on the first three. */
  bootstrap(shardCount: number, count = 3): void {
    const stores = Array.from({ length: count }, (_, at) => storeRecord(`s${at + 1}`));
    const replicas = stores.slice(0, 3).map((store, at) => ({
      raftId: at + 1,
      storeId: store.storeId,
      storeIncarnation: store.incarnation,
    }));
    this.ok({ kind: 'found', clusterId: 'c1', shardCount, replicas, stores });
  }

  join(groups: { readonly [gid: number]: string }, requestId = ''): ControllerResponse {
    return this.run(joinCommand(groups), requestId);
  }

  /** The controller group and all data groups. */
  groups(): readonly GroupRecord[] {
    return [this.config.controller, ...this.config.groups];
  }

  /** Reports the outcome of every open membership change. */
  endChanges(kind: MembersCommand['kind'] = 'membersChanged'): void {
    for (const { gid, incarnation, change } of this.groups()) {
      if (change !== undefined) this.ok({ kind, gid, incarnation, id: change.id });
    }
  }

  /** All open moves. */
  open(): readonly ReportedMove[] {
    return this.config.shards.flatMap(({ intent }, shard) =>
      intent === undefined ? [] : [{ shard, moveId: intent.moveId }],
    );
  }

  /** Reports all open moves as done, in one command. */
  doneAll(): void {
    const moves = this.open();
    if (moves.length > 0) this.ok({ kind: 'done', moves });
  }

  /** Reports open moves as cancelled or done, according to their phase, until none remain. */
  settleAll(): void {
    for (let round = 0; this.open().length > 0; round++) {
      assert(round < 8, 'open moves end');
      const phaseOf = (move: ReportedMove) => this.config.shards[move.shard]?.intent?.phase;
      const cancelled = this.open().filter((move) => phaseOf(move) === MovePhase.cancelling);
      if (cancelled.length > 0) this.ok({ kind: 'cancelled', moves: cancelled });
      this.doneAll();
    }
  }

  /** Shard counts by home group. */
  sizes(): Readonly<Record<number, number>> {
    const sizes: Record<number, number> = {};
    for (const group of this.config.groups) sizes[group.gid] = 0;
    for (const shard of this.config.shards) {
      const gid = homeOf(shard);
      sizes[gid] = (sizes[gid] ?? 0) + 1;
    }
    return sizes;
  }

  /** The whole stored state as text, for comparison. */
  state(): readonly string[] {
    const rows = this.store.dump(this.prefix);
    return rows.map(([key, value]) => `${key.toHex()}=${value.toHex()}`);
  }
}

/** Asserts that the action is refused without changing the config, and returns the refusal. */
export function refusedBy(
  harness: ControllerHarness,
  act: () => ControllerResponse,
): ControllerResponse & { readonly ok: false } {
  const before = harness.config;
  const answer = act();
  assert(harness.config === before, 'a refusal changes nothing');
  assert(harness.group.configAt(before.number + 1) === undefined, 'a refusal makes no config');
  assert(!answer.ok, () => `not refused: ${answer.message}`);
  return answer;
}

export function storeRecord(storeId: string, incarnation = `${storeId}-a`): StoreInfo {
  return { storeId, incarnation, address: `${storeId}:7400`, addressVersion: 1, zone: '' };
}

/** `{ 3: 's1 s2 s3' }` */
export function joinCommand(groups: { readonly [gid: number]: string }): ControllerCommand {
  return {
    kind: 'join',
    groups: Object.entries(groups).map(([gid, stores]) => ({
      gid: Number(gid),
      stores: stores.split(' ').filter((store) => store !== ''),
    })),
  };
}
