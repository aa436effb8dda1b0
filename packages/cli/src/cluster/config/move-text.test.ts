import { describe, expect, test } from 'vitest';
import { liveLines, planLines, type ShownMove, snapshotLines, summaryLine } from './move-text.ts';

const MIB = 1_048_576;

const move = (shard: number, change: Partial<ShownMove> = {}): ShownMove => ({
  moveId: 17,
  shard,
  source: 1,
  target: 3,
  state: 'copying',
  bytes: 18 * MIB,
  totalBytes: 42 * MIB,
  bytesPerSecond: 16 * MIB,
  etaMs: 1500,
  pauseMs: undefined,
  ageMs: 900,
  problem: '',
  ...change,
});

const waiting = (shard: number): ShownMove =>
  move(shard, { state: 'waiting', bytes: 0, totalBytes: 0, bytesPerSecond: 0, etaMs: undefined });

const done = (shard: number, pauseMs: number): ShownMove =>
  move(shard, { state: 'done', bytes: 42 * MIB, bytesPerSecond: 0, etaMs: undefined, pauseMs });

describe('a snapshot of moves', () => {
  test('has one aligned line per move and no header', () => {
    const moves = [
      move(4),
      move(117, {
        state: 'catching-up',
        bytes: 43 * MIB,
        etaMs: undefined,
        problem: 'writers are throttled',
      }),
      waiting(5),
      move(6, { state: 'cutting-over', bytes: 42 * MIB, bytesPerSecond: 0, etaMs: 20 }),
      { ...done(7, 38), moveId: 8 },
      move(8, { source: 0, state: 'serving', totalBytes: 0, bytesPerSecond: 0, etaMs: undefined }),
    ];
    expect(snapshotLines(moves)).toEqual([
      '  17/4    1 -> 3  copying        42 %  18 MiB of 42 MiB  16 MiB/s  1.5 s left',
      '17/117    1 -> 3  catching-up    99 %  43 MiB of 42 MiB  16 MiB/s  writers are throttled',
      '  17/5    1 -> 3  waiting',
      '  17/6    1 -> 3  cutting-over   99 %  42 MiB of 42 MiB            0.0 s left',
      '   8/7    1 -> 3  done                           42 MiB            writes paused 38 ms',
      '  17/8  new -> 3  serving       100 %',
    ]);
  });

  test('is empty without moves, and omits empty columns', () => {
    expect(snapshotLines([])).toEqual([]);
    expect(snapshotLines([waiting(5)])).toEqual(['17/5  1 -> 3  waiting']);
  });

  test('strips control characters from the problem text', () => {
    const [line] = snapshotLines([{ ...waiting(5), problem: 'group 3\nhas no \x1b[31mleader' }]);
    expect(line).toBe('17/5  1 -> 3  waiting  group 3 has no  [31mleader');
  });
});

describe('a plan', () => {
  test('groups shards by source and target', () => {
    const plan = {
      moves: [
        ...[9, 3, 1, 2].map((shard) => ({ shard, from: 1, to: 3, bytes: 10 * MIB })),
        ...[40, 41].map((shard) => ({ shard, from: 2, to: 3, bytes: 512 })),
        { shard: 50, from: 0, to: 2, bytes: 0 },
      ],
      count: 7,
      bytes: 40 * MIB + 1024,
      seconds: 3,
    };
    expect(planLines(plan)).toEqual([
      'FROM  TO  COUNT    BYTES  SHARDS',
      '   -   2      1      0 B  50',
      '   1   3      4   40 MiB  1-3,9',
      '   2   3      2  1.0 KiB  40-41',
      '',
      '7 shards, 40 MiB, about 3.0 s on lightly loaded stores',
    ]);
  });

  test('notes when it is truncated', () => {
    const plan = { moves: [{ shard: 1, from: 1, to: 3, bytes: 7 }], count: 1024, bytes: 9000, seconds: 125 };
    expect(planLines(plan).at(-1)).toBe(
      '1,024 shards (the first 1 of them are listed), 8.8 KiB, about 2 min 5 s on lightly loaded stores',
    );
  });
});

describe('the summary of moves', () => {
  test('shows counts, the total rate and the longest pause', () => {
    const moves = [
      move(1),
      move(2),
      waiting(3),
      { ...waiting(4), state: 'paused' as const },
      done(5, 12),
      done(6, 38),
    ];
    expect(summaryLine(moves, 4000)).toBe(
      '6 moves: 2 done, 2 in progress, 1 waiting, 1 paused; 32 MiB/s; about 2.8 s left; longest write pause 38 ms',
    );
    expect(summaryLine([waiting(3)], 0)).toBe('1 move: 1 waiting');
  });

  test('visits each move a constant number of times', () => {
    let visits = 0;
    const watched = {
      ...move(0),
      get totalBytes() {
        visits++;
        return MIB;
      },
    };
    summaryLine([watched, ...Array.from({ length: 100 }, (_, at) => waiting(1 + at))], 0);
    expect(visits).toBeLessThan(10);
  });

  test('shows the elapsed time when all moves have finished', () => {
    const ended = move(2, { state: 'ended', bytesPerSecond: 0 });
    expect(summaryLine([done(5, 1200), { ...waiting(6), state: 'cancelled' }, ended], 14_000)).toBe(
      '3 moves: 1 done, 1 cancelled, 1 ended (unknown); took 14 s; longest write pause 1.2 s',
    );
  });
});

describe('the live view', () => {
  test('shows a bar for each running move and the pause of each finished one', () => {
    const moves = [
      move(4),
      { ...waiting(5), problem: 'group 3 has no leader, and the move is blocked until the group elects one' },
      done(6, 38),
      move(7, { problem: 'the source is slow' }),
    ];
    expect(liveLines(moves, 2000, '', { columns: 110, rows: 24 })).toEqual([
      '17/4  1 -> 3  copying  42 %  [============>                 ]  16 MiB/s  1.5 s left',
      '17/5  1 -> 3  waiting        group 3 has no leader, and the move is blocked until the group elects one',
      '17/6  1 -> 3  done                                                       writes paused 38 ms',
      '17/7  1 -> 3  copying  42 %  [============>                 ]  16 MiB/s  1.5 s left  the source is slow',
      '4 moves: 1 done, 2 in progress, 1 waiting; 32 MiB/s; about 2.8 s left; longest write pause 38 ms',
    ]);
  });

  test('shortens its bars, then drops them, then cuts its lines: nothing is wider than the terminal', () => {
    const moves = [move(4), waiting(5), done(6, 38)];
    for (let columns = 1; columns < 120; columns++) {
      const lines = liveLines(moves, 2000, 'no response from the cluster', { columns, rows: 24 });
      for (const line of lines) expect(line.length).toBeLessThan(columns);
    }
    expect(liveLines([move(4)], 0, '', { columns: 60, rows: 24 })[0]).toBe(
      '17/4  1 -> 3  copying  42 %  [==>   ]  16 MiB/s  1.5 s left',
    );
    expect(liveLines([move(4)], 0, '', { columns: 55, rows: 24 })[0]).toBe(
      '17/4  1 -> 3  copying  42 %  16 MiB/s  1.5 s left',
    );
  });

  test('lists running moves, then idle ones, and counts the overflow', () => {
    const moves = [
      ...Array.from({ length: 12 }, (_, at) => done(at, at)),
      move(12),
      move(13),
      ...Array.from({ length: 37 }, (_, at) => waiting(14 + at)),
    ];
    expect(liveLines(moves, 2000, '', { columns: 100, rows: 7 })).toEqual([
      '17/12  1 -> 3  copying  42 %  [============>                 ]  16 MiB/s  1.5 s left',
      '17/13  1 -> 3  copying  42 %  [============>                 ]  16 MiB/s  1.5 s left',
      '17/14  1 -> 3  waiting',
      '17/15  1 -> 3  waiting',
      'and 35 waiting',
      '51 moves: 12 done, 2 in progress, 37 waiting; 32 MiB/s; about 50 s left; longest write pause 11 ms',
    ]);
  });

  test('lists idle moves with a problem first, and counts paused ones separately', () => {
    const moves = [
      ...Array.from({ length: 30 }, (_, at) => waiting(at)),
      { ...waiting(30), state: 'paused' as const },
      { ...waiting(31), problem: 'group 2 has no leader' },
    ];
    const lines = liveLines(moves, 0, '', { columns: 80, rows: 24 });
    expect(lines[0]).toBe('17/31  1 -> 3  waiting  group 2 has no leader');
    expect(lines.slice(21)).toEqual(['and 10 waiting, 1 paused', '32 moves: 31 waiting, 1 paused']);
  });

  test('never takes more lines than the terminal has', () => {
    const moves = [...Array.from({ length: 30 }, (_, at) => move(at)), ...[30, 31].map(waiting)];
    for (let rows = 2; rows < 40; rows++) {
      for (const note of ['', 'no answer']) {
        const lines = liveLines(moves, 0, note, { columns: 80, rows });
        expect(lines.length).toBeLessThan(Math.max(rows, note === '' ? 2 : 3));
      }
    }
    expect(liveLines(moves, 0, '', { columns: 80, rows: 6 }).slice(3, 4)).toEqual([
      'and 27 in progress, 2 waiting',
    ]);
  });
});
