import { describe, expect, test } from 'vitest';
import { Bench, type BenchStore } from './bench.ts';

interface Three {
  readonly bench: Bench;
  readonly leader: BenchStore;
  /** Of two followers that are equal, this one is chosen. */
  readonly first: BenchStore;
  readonly second: BenchStore;
}

function three(bench: Bench): Three {
  const [first, second] = bench.withLeader().followers() as [BenchStore, BenchStore];
  return { bench, leader: bench.leader(), first, second };
}

describe('a follower keeps up by time, not by entries', () => {
  test('40 ms away it takes a leadership over, though it always lacks hundreds of them', () => {
    const { bench, leader, first } = three(new Bench());
    bench.wires.tap = ({ from, to }) => {
      bench.wires.delayMs = from === first.id || to === first.id ? 20 : 0.5;
      return true;
    };
    for (let ms = 0; ms < 600; ms++) {
      for (let at = 0; at < 20; at++) leader.propose('a');
      bench.run(1);
    }
    const { raft } = leader.replica();
    expect(raft.commitIndex - (raft.matchOf(first.replica().raftId) ?? 0)).toBeGreaterThan(700);
    expect(leader.host.handTo(leader.replica(), first.id)).toBe(true);
    expect(bench.until(() => bench.leaderOf() === first)).toBeLessThan(200);
  });

  test('with a log that stands still it takes none, though it lacks a single one', () => {
    const { bench, leader, first } = three(new Bench());
    first.log.stall();
    bench.write('a');
    bench.run(550);
    expect(leader.host.handTo(leader.replica(), first.id)).toBe(false);
  });
});
