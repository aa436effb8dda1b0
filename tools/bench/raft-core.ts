// Benchmarks the Raft core alone: three nodes connected in memory with asynchronous storage, without I/O or
// copying.
//
//   node tools/bootstrap.mjs tools/bench/raft-core.ts [--seconds 3]
//
// Each batch is applied on all three nodes before the next is proposed. The in-memory log is compacted
// periodically. Reports entries per second of wall time and of user CPU time (which is independent of other
// load), and heap bytes allocated per entry across all nodes. Allocations are measured as heap growth in a
// child process whose young generation is large enough to avoid garbage collection. Ticks are measured on
// followers that receive one heartbeat per minimum election timeout.
import { spawnSync } from 'node:child_process';
import { PerformanceObserver } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import {
  APPEND_THREAD,
  APPLY_THREAD,
  type Message,
  MessageKind,
  type RaftId,
} from '../../packages/base/src/index.ts';
import { RaftNode } from '../../packages/raft/src/index.ts';
import { confOf, MemoryStorage, messageOf, TEST_CONFIG } from '../../packages/raft/src/testing.ts';
import { readOptions } from './lib/program.ts';

const ENTRY_BYTES = 128;
const BATCHES = [1, 16, 256];
const FOLLOWERS = 1_000;
const LOG_ENTRIES_MAX = 5_000;
const COUNTED_ENTRIES = 20_480;

const options = readOptions(
  'Times three Raft cores that are wired in memory, and counts what they allocate.',
  {
    seconds: { fallback: '3', help: 'duration per batch size' },
    allocations: { fallback: false, help: 'only count allocations, in this process' },
  },
);
const seconds = Number(options.seconds);

class Member {
  readonly storage = new MemoryStorage();
  readonly node: RaftNode;

  constructor(id: RaftId, random: number) {
    this.storage.setConfState(confOf([1, 2, 3]));
    this.node = new RaftNode({
      ...TEST_CONFIG,
      id,
      storage: this.storage,
      applied: 0,
      asyncStorageWrites: true,
      preVote: true,
      checkQuorum: true,
      random: (limit) => random % limit,
    });
  }
}

class Group {
  readonly members: readonly Member[] = [1, 2, 3].map((id) => new Member(id, id));
  readonly #leader = this.members[0] as Member;
  readonly #data: readonly Uint8Array[];

  constructor(batch: number) {
    this.#data = new Array<Uint8Array>(batch).fill(new Uint8Array(ENTRY_BYTES));
    this.#leader.node.campaign();
    this.#settle();
  }

  /** Proposes one batch and runs until all three nodes have applied it. */
  commitBatch(): void {
    this.#leader.node.propose(this.#data);
    this.#settle();
  }

  #settle(): void {
    for (let busy = true; busy; ) {
      busy = false;
      for (const member of this.members) {
        if (!member.node.hasReady()) continue;
        busy = true;
        this.#deliver(member, member.node.ready().messages);
      }
    }
    for (const { node, storage } of this.members) {
      if (node.appliedIndex - storage.firstIndex() > LOG_ENTRIES_MAX) storage.compact(node.appliedIndex - 1);
    }
  }

  #deliver(sender: Member, messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.to === APPEND_THREAD) {
        sender.storage.append(message.entries);
        this.#deliver(sender, message.responses);
      } else if (message.to === APPLY_THREAD) {
        this.#deliver(sender, message.responses);
      } else {
        (this.members[message.to - 1] as Member).node.step(message);
      }
    }
  }
}

interface Rate {
  readonly perWallSecond: number;
  readonly perCpuSecond: number;
}

/** Repeats `work`, which performs `count` operations, for the configured time after a one-second warm-up. */
function measure(count: number, work: () => void): Rate {
  const forSeconds = (duration: number): Rate => {
    const begin = performance.now();
    const cpuBegin = process.cpuUsage().user;
    let done = 0;
    while (performance.now() - begin < duration * 1_000) {
      for (let round = 0; round < 100; round++) work();
      done += 100 * count;
    }
    const wallSeconds = (performance.now() - begin) / 1_000;
    const cpuSeconds = (process.cpuUsage().user - cpuBegin) / 1_000_000;
    return { perWallSecond: done / wallSeconds, perCpuSecond: done / cpuSeconds };
  };
  forSeconds(1);
  return forSeconds(seconds);
}

function measureTicks(): Rate {
  const followers = Array.from({ length: FOLLOWERS }, (_, at) => new Member(2, at).node);
  const heartbeat = messageOf({ kind: MessageKind.heartbeat, from: 1, to: 2, term: 1 });
  let ticks = 0;
  return measure(FOLLOWERS, () => {
    for (const follower of followers) follower.tick();
    if (++ticks % TEST_CONFIG.electionTicks !== 0) return;
    for (const follower of followers) {
      follower.step(heartbeat);
      follower.ready();
    }
  });
}

/** Returns heap bytes per entry for each batch size. Throws if a garbage collection occurred. */
async function countAllocations(): Promise<readonly number[]> {
  let collections = 0;
  const observer = new PerformanceObserver((list) => {
    collections += list.getEntries().length;
  });
  const results: number[] = [];
  for (const batch of BATCHES) {
    const group = new Group(batch);
    const rounds = Math.ceil(COUNTED_ENTRIES / batch);
    const run = (): void => {
      for (let round = 0; round < rounds; round++) group.commitBatch();
    };
    run();
    globalThis.gc?.();
    await nextTurn();
    observer.observe({ entryTypes: ['gc'] });
    const before = process.memoryUsage().heapUsed;
    run();
    results.push((process.memoryUsage().heapUsed - before) / (rounds * batch));
    await nextTurn();
    observer.disconnect();
  }
  if (collections > 0) throw new Error(`${collections} collections while allocations were counted`);
  return results;
}

function allocationsOfOwnProcess(): readonly number[] {
  const flags = ['--min-semi-space-size=512', '--max-semi-space-size=512', '--expose-gc'];
  const args = [...process.execArgv, ...flags, fileURLToPath(import.meta.url), '--allocations'];
  const { stdout, stderr, status } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(stderr);
  return JSON.parse(stdout);
}

const number = (value: number): string => Math.round(value).toLocaleString('en');

if (options.allocations) {
  process.stdout.write(JSON.stringify(await countAllocations()));
} else {
  const allocated = allocationsOfOwnProcess();
  for (const [at, batch] of BATCHES.entries()) {
    const group = new Group(batch);
    const { perWallSecond, perCpuSecond } = measure(batch, () => group.commitBatch());
    process.stdout.write(
      `batch ${batch}: ${number(perWallSecond)} entries/s, ${number(perCpuSecond)} per second of CPU, ${number(allocated[at] ?? 0)} bytes allocated per entry\n`,
    );
  }
  const { perWallSecond, perCpuSecond } = measureTicks();
  process.stdout.write(
    `${number(FOLLOWERS)} followers: ${number(perWallSecond)} ticks/s, ${number(perCpuSecond)} per second of CPU\n`,
  );
}
