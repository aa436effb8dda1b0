import { VirtualTime } from '@flotilla/base';
import type { LogFields } from '@flotilla/ports';
import { expect, test, vi } from 'vitest';
import { EventFindings } from './event-findings.ts';

function start() {
  const time = new VirtualTime();
  const sink = { log: vi.fn() };
  const findings = new EventFindings('s1', sink, time);
  const repeat = (times: number, event: string, fields: LogFields = {}): void => {
    for (let at = 0; at < times; at++) {
      time.advance(10_000);
      findings.log('warn', event, fields);
    }
  };
  return { time, sink, findings, repeat, codes: () => findings.conditions().map(({ code }) => code) };
}

test('a failure is reported after it has recurred for a minute, and until it stops', () => {
  const { time, sink, repeat, codes } = start();
  repeat(6, 'lineage-not-saved');
  expect(codes()).toEqual([]);
  repeat(1, 'lineage-not-saved');
  time.advance(24_999);
  expect(codes()).toEqual(['lineage-not-saved']);
  time.advance(1);
  expect(codes()).toEqual([]);
  repeat(6, 'lineage-not-saved');
  expect(codes()).toEqual([]);
  expect(sink.log).toHaveBeenCalledTimes(13);
});

test.each(['second-run', 'incarnation-busy', 'cluster-recovered'])(
  'the refusal %s is reported only if it lasts',
  (code) => {
    const { repeat, codes } = start();
    repeat(3, 'peer-refused', { code });
    expect(codes()).toEqual([]);
    repeat(4, 'peer-refused', { code });
    expect(codes()).toEqual(['peer-refused']);
  },
);

test.each([
  ['log-reads-differ', {}, ['unreliable-reads']],
  ['zone-lookup-failed', { isFinal: false }, []],
  ['zone-lookup-failed', { isFinal: true }, ['zone-lookup']],
  ['read-thread-failed', { isFinal: false }, []],
  ['read-thread-failed', { isFinal: true }, ['read-threads']],
  ['log-tail-discarded', { notCopied: 'full' }, ['commit-not-copied']],
  ['token-wrong', {}, []],
])('a day after %s with %j, the findings are %j', (event, fields, expected) => {
  const { time, repeat, codes } = start();
  repeat(1, event, fields);
  time.advance(86_400_000);
  expect(codes()).toEqual(expected);
});

test('any number of foreign stores cause one finding of bounded, printable text', () => {
  const { findings } = start();
  for (let at = 0; at < 1_000; at++)
    findings.log('warn', 'peer-refused', {
      code: 'wrong-cluster',
      clusterId: `\u001b[2J\n${at}`.repeat(100),
    });
  expect(findings.conditions()).toMatchObject([
    { code: 'foreign-cluster', severity: 'warning', evidence: expect.stringMatching(/^[ -~]{1,400}$/) },
  ]);
});
