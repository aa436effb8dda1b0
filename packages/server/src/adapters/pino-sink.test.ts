import type { LogLevel } from '@flotilla/ports';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PinoSink } from './pino-sink.ts';

function sinkOf(level: LogLevel = 'info') {
  const lines: Record<string, unknown>[] = [];
  const time = { now: 0 };
  const sink = new PinoSink({
    level,
    storeId: 's1',
    write: (bytes) => {
      lines.push(JSON.parse(Buffer.from(bytes).toString()));
      return bytes.length;
    },
    nowMs: () => time.now,
  });
  return { lines, time, sink };
}

describe('log lines', () => {
  test('are JSON with time, level, event, store and fields', () => {
    const { lines, sink } = sinkOf();
    sink.log('info', 'leader-elected', { group: '1.4', term: 7 });
    expect(lines).toHaveLength(1);
    const { time, ...rest } = lines[0] as Record<string, unknown>;
    expect(rest).toEqual({ level: 'info', store: 's1', group: '1.4', term: 7, event: 'leader-elected' });
    expect(Number.isNaN(Date.parse(String(time)))).toBe(false);
  });

  test('below the log level are omitted', () => {
    const { lines, sink } = sinkOf('warn');
    sink.log('info', 'quiet', {});
    sink.log('warn', 'loud', {});
    expect(lines.map((line) => line.event)).toEqual(['loud']);
  });

  test('show errors by their messages and causes', () => {
    const { lines, sink } = sinkOf();
    sink.log('warn', 'dial-failed', { error: new Error('no answer', { cause: new Error('refused') }) });
    expect(lines[0]?.error).toBe('no answer: because refused');
  });

  test('of a repeating event are rate-limited and counted', () => {
    const { lines, sink, time } = sinkOf();
    for (let at = 0; at < 50; at++) sink.log('warn', 'again', { at });
    sink.log('warn', 'other', {});
    expect(lines).toHaveLength(21);
    time.now = 1_001;
    sink.log('warn', 'again', { at: 50 });
    expect(lines.at(-1)).toMatchObject({ at: 50, repeatsDropped: 30 });
  });

  test('at error level are never rate-limited', () => {
    const { lines, sink } = sinkOf();
    for (let at = 0; at < 50; at++) sink.log('error', 'broken', { at });
    expect(lines).toHaveLength(50);
  });
});

/** A sink whose destination accepts `room` bytes and then fails with `code`. */
function blockedSink(code: string) {
  const destination = { room: 0, refusals: 0, opensAfter: Number.POSITIVE_INFINITY, text: '' };
  const sink = new PinoSink({
    level: 'error',
    storeId: 's1',
    write: (bytes) => {
      const taken =
        destination.refusals >= destination.opensAfter ? bytes : bytes.subarray(0, destination.room);
      destination.room -= taken.length;
      destination.text += Buffer.from(taken).toString();
      if (taken.length > 0) return taken.length;
      destination.refusals++;
      throw Object.assign(new Error(code), { code });
    },
  });
  const lines = (): Record<string, unknown>[] =>
    destination.text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  return { destination, sink, lines };
}

describe('log lines that cannot be written', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  test.each(['EAGAIN', 'ENOSPC', 'EIO', 'EPIPE'])('after %s are retried, intact and in order', (code) => {
    const { destination, sink, lines } = blockedSink(code);
    destination.room = 10;
    for (const event of ['first', 'second']) sink.log('error', event, {});
    vi.advanceTimersByTime(1_000);
    destination.opensAfter = 0;
    vi.runAllTimers();
    expect(lines().map(({ event }) => event)).toEqual(['first', 'second']);
  });

  test.each([0, 1, 5])('queue up to 1 MiB; %i more evict the oldest and are counted', (more) => {
    const { destination, sink, lines } = blockedSink('EAGAIN');
    const sample = blockedSink('EAGAIN');
    sample.destination.opensAfter = 0;
    sample.sink.log('error', 'line', { text: '' });
    const textOf = (at: number): string => String(at).padEnd(1024 - sample.destination.text.length);
    destination.room = 10;
    const texts = Array.from({ length: 1 + 1024 + more }, (_, at) => textOf(at));
    for (const text of texts) sink.log('error', 'line', { text });
    destination.opensAfter = 0;
    vi.runAllTimers();
    const count = more === 0 ? [] : [{ event: 'log-lines-dropped', lines: more }];
    expect(lines()).toMatchObject([...texts.toSpliced(1, more).map((text) => ({ text })), ...count]);
  });

  test('are flushed at exit if the reader catches up', () => {
    const { destination, sink, lines } = blockedSink('EAGAIN');
    destination.opensAfter = 3;
    sink.log('error', 'fatal', {});
    sink.flush();
    expect(lines()).toMatchObject([{ event: 'fatal' }]);
  });

  test('are trimmed to the newest at exit if the reader is slow', () => {
    const { destination, sink, lines } = blockedSink('EAGAIN');
    for (let at = 0; at < 100; at++) sink.log('error', 'line', { text: 'x'.repeat(1_000) });
    sink.log('error', 'fatal', {});
    destination.refusals = 0;
    destination.opensAfter = 40;
    sink.flush();
    expect(lines().length).toBeLessThan(12);
    expect(lines().slice(-2)).toMatchObject([{ event: 'fatal' }, { event: 'log-lines-dropped' }]);
  });

  test.each([
    ['EAGAIN', 51],
    ['ENOSPC', 1],
  ])('after %s delay the exit for at most %i attempts', (code, tries) => {
    const { destination, sink } = blockedSink(code);
    sink.log('error', 'fatal', {});
    destination.refusals = 0;
    sink.flush();
    expect(destination.refusals).toBe(tries);
  });
});
