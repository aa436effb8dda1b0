import { describe, expect, test } from 'vitest';
import type { Output } from '../../framework/output.ts';
import { FakeTerminal } from '../../testing/fake-terminal.ts';
import type { ShownMove } from '../config/move-text.ts';
import { watchCombined } from './wait.ts';
import { type WatchSource, watchChanges, watchLive } from './watch.ts';

const move = (shard: number, change: Partial<ShownMove> = {}): ShownMove => ({
  moveId: 17,
  shard,
  source: 1,
  target: 3,
  state: 'copying',
  bytes: 0,
  totalBytes: 100,
  bytesPerSecond: 0,
  etaMs: undefined,
  pauseMs: undefined,
  ageMs: 0,
  problem: '',
  ...change,
});

const done = (shard: number, pauseMs = 38): ShownMove => move(shard, { state: 'done', bytes: 100, pauseMs });

/** Returns scripted poll results in order. An error is a failed poll. */
class Script implements WatchSource {
  readonly stop = new AbortController();
  readonly signal = this.stop.signal;
  readonly all: boolean;
  endedSince: number | undefined;
  polls = 0;
  pauses = 0;
  onPause: (pauses: number) => void = () => {};
  readonly #lists: readonly (readonly ShownMove[] | Error)[];

  constructor(lists: readonly (readonly ShownMove[] | Error)[], all = false) {
    this.#lists = lists;
    this.all = all;
  }

  nowMs = (): number => this.pauses * 300;

  poll = async (): Promise<readonly ShownMove[]> => {
    const list = this.#lists[Math.min(this.polls++, this.#lists.length - 1)] as readonly ShownMove[] | Error;
    if (list instanceof Error) throw list;
    return list;
  };

  pause = async (): Promise<void> => {
    this.onPause(++this.pauses);
  };
}

const transient = Object.assign(new Error('the controller has no leader'), { retry: 'backoff' });

describe('the live view', () => {
  test('redraws in place, exits when all moves finish, and keeps the last frame', async () => {
    const terminal = new FakeTerminal();
    const script = new Script([
      [move(4, { bytes: 50 }), move(5, { state: 'waiting', totalBytes: 0 })],
      [done(4), move(5, { bytes: 10 })],
      [done(4), done(5, 41)],
    ]);
    const screens: string[][] = [];
    script.onPause = () => screens.push(terminal.screen);
    await watchLive(script, terminal);
    expect(screens[0]).toEqual([
      '17/4  1 -> 3  copying  50 %  [==============>               ]',
      '17/5  1 -> 3  waiting',
      '2 moves: 1 in progress, 1 waiting',
    ]);
    expect(terminal.screen).toEqual([
      '17/4  1 -> 3  done                                    writes paused 38 ms',
      '17/5  1 -> 3  done                                    writes paused 41 ms',
      '2 moves: 2 done; took 0.6 s; longest write pause 41 ms',
    ]);
    expect([script.polls, terminal.isCursorShown]).toEqual([3, true]);
  });

  test('draws nothing when no move is active', async () => {
    for (const list of [[], [done(4)]]) {
      const terminal = new FakeTerminal();
      const script = new Script([list]);
      await watchLive(script, terminal);
      expect([script.polls, terminal.writes]).toEqual([1, 0]);
    }
    const terminal = new FakeTerminal();
    await watchLive(new Script([[done(4)]], true), terminal);
    expect(terminal.screen[0]).toContain('17/4  1 -> 3  done');
  });

  test('omits moves that finished earlier and includes ones that start later', async () => {
    const terminal = new FakeTerminal();
    const next = move(9, { moveId: 18 });
    const old = done(1);
    await watchLive(
      new Script([
        [old, move(4)],
        [old, done(4), next],
        [old, done(4), { ...next, state: 'cancelled' }],
      ]),
      terminal,
    );
    expect(terminal.screen.map((line) => line.slice(0, 24).trim())).toEqual([
      '17/4  1 -> 3  done',
      '18/9  1 -> 3  cancelled',
      '2 moves: 1 done, 1 cance',
    ]);
  });

  test('counts a move that disappears as ended', async () => {
    const terminal = new FakeTerminal();
    await watchLive(new Script([[move(4), move(5)], [done(5)]]), terminal);
    expect(terminal.screen).toEqual([
      '17/4  1 -> 3  ended',
      '17/5  1 -> 3  done                                     writes paused 38 ms',
      '2 moves: 1 done, 1 ended (unknown); took 0.3 s; longest write pause 38 ms',
    ]);
  });

  test('exits cleanly when interrupted', async () => {
    const terminal = new FakeTerminal();
    const script = new Script([[move(4)]]);
    script.onPause = (pauses) => {
      expect(terminal.isCursorShown).toBe(false);
      if (pauses === 2) script.stop.abort();
    };
    await watchLive(script, terminal);
    expect([script.polls, terminal.isCursorShown, terminal.screen.length]).toEqual([2, true, 2]);
    const asking = new Script([[move(4)]]);
    const poll = asking.poll;
    asking.poll = async () => {
      if (asking.polls === 1) {
        asking.stop.abort();
        throw new Error('aborted');
      }
      return poll();
    };
    await watchLive(asking, terminal);
    expect(terminal.isCursorShown).toBe(true);
  });

  test('survives a leader change and shows the poll error', async () => {
    const terminal = new FakeTerminal();
    const script = new Script([[move(4)], transient, transient, [done(4)]]);
    const notes: (string | undefined)[] = [];
    script.onPause = () => notes.push(terminal.screen[2]);
    await watchLive(script, terminal);
    const note = 'no response from the cluster: the controller has no leader';
    expect(notes).toEqual([undefined, note, note]);
    expect(terminal.screen[0]).toContain('done');
  });

  test('fails on a persistent error and restores the cursor', async () => {
    const permanent = Object.assign(new Error('this store knows no moves'), { retry: 'never' });
    for (const [lists, polls] of [
      [[[move(4)], transient], 7],
      [[[move(4)], permanent], 2],
      [[transient], 1],
    ] as const) {
      const terminal = new FakeTerminal();
      const script = new Script(lists);
      await expect(watchLive(script, terminal)).rejects.toThrow(/no leader|knows no moves/);
      expect([script.polls, terminal.isCursorShown]).toEqual([polls, true]);
    }
  });

  test('accounts for wrapped lines after the window narrows', async () => {
    const terminal = new FakeTerminal();
    const ups: string[] = [];
    const write = terminal.write.bind(terminal);
    terminal.write = (text) => {
      ups.push(/\p{Cc}\[(\d+)A/u.exec(text)?.[1] ?? '-');
      if (ups.length < 3) write(text);
    };
    const script = new Script([[move(4), move(5)]]);
    script.onPause = (pauses) => {
      // Both 65-character bars wrap; the summary does not.
      if (pauses === 2) terminal.columns = 40;
      if (pauses === 3) script.stop.abort();
    };
    await watchLive(script, terminal);
    expect(ups).toEqual(['-', '3', '5', '-']);
  });
});

describe('a stream of changes', () => {
  test('reports each move and each change, and ends when all moves finish', async () => {
    const reported: string[] = [];
    const script = new Script([
      [done(1), move(4, { bytes: 10 }), move(5)],
      [done(1), move(4, { bytes: 10, ageMs: 300, etaMs: 5, bytesPerSecond: 7 }), move(5)],
      [done(1), move(4, { bytes: 90 }), move(5, { problem: 'group 3 has no leader' })],
      [done(1), done(4), move(5, { problem: 'group 3 has no leader' })],
      [done(1), done(4)],
    ]);
    await watchChanges(script, async ({ shard, state, bytes, problem }) => {
      reported.push(`${shard} ${state} ${bytes} ${problem}`.trim());
    });
    expect(reported).toEqual([
      '4 copying 10',
      '5 copying 0',
      '4 copying 90',
      '5 copying 0 group 3 has no leader',
      '4 done 100',
      '5 ended 0',
    ]);
  });

  test('is empty without moves', async () => {
    const reported: ShownMove[] = [];
    await watchChanges(new Script([[]]), async (each) => void reported.push(each));
    expect(reported).toEqual([]);
  });
});

describe('the combined view', () => {
  async function linesOf(script: Script): Promise<string[]> {
    const lines: string[] = [];
    const write = (text: string): void => void lines.push(text);
    script.nowMs = () => 5_000 * script.polls;
    expect(await watchCombined(script, { line: write, note: write } as unknown as Output)).toBe(true);
    return lines;
  }

  test('counts the moves that finished before the first poll, but not those of earlier changes', async () => {
    const old = { ...done(1), moveId: 16 };
    const queued = move(6, { state: 'waiting', totalBytes: 0, problem: 'queued' });
    const stuck = move(5, { bytes: 50, problem: 'group 1 has no reachable leader' });
    const script = new Script([
      [old, done(4), move(5), queued],
      [old, done(4), stuck, queued],
      [old, done(4), stuck, queued],
      [old, done(4), done(5, 41), { ...queued, state: 'cancelled' }],
    ]);
    script.endedSince = 17;
    expect(await linesOf(script)).toEqual([
      '33 %  1 of 3 shards  time left unknown',
      '50 %  1 of 3 shards  10 B/s  15 s left',
      'group 1 has no reachable leader',
      '50 %  1 of 3 shards  5 B/s  30 s left',
      'moved 2 shards (200 B) in 20 s, 10 B/s; 1 move cancelled; longest write pause 41 ms',
    ]);
  });

  test.each(['copying', 'paused'] as const)(
    'assumes the mean size for a %s shard whose size is unknown',
    async (state) => {
      const unknown = [5, 6, 7].map((shard) => move(shard, { state, totalBytes: 0 }));
      const script = new Script([[done(4), ...unknown], [4, 5, 6, 7].map((shard) => done(shard))]);
      script.endedSince = 17;
      expect((await linesOf(script))[0]).toBe('25 %  1 of 4 shards  time left unknown');
    },
  );

  test('is empty without moves', async () => {
    expect(await linesOf(new Script([[done(1)]]))).toEqual([]);
  });
});
