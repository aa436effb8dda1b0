import { describe, expect, test } from 'vitest';
import { Histogram } from './histogram.ts';
import { expose, type Metric, type Reading } from './metric.ts';

const shown = (read: () => Reading, more: Partial<Metric<undefined>> = {}): string[] =>
  expose([{ name: 'depth', kind: 'gauge', help: 'How deep.', read, ...more }], undefined).split('\n');

describe('the exposition format', () => {
  test('has help, type and value of a number', () => {
    expect(shown(() => 2.5)).toEqual(['# HELP depth How deep.', '# TYPE depth gauge', 'depth 2.5', '']);
  });

  test('has one line per label value, with special characters escaped', () => {
    const readings: Reading = [
      ['s1', 1],
      ['a"b\\c\nd', 2],
    ];
    expect(shown(() => readings, { label: 'peer' }).slice(2)).toEqual([
      'depth{peer="s1"} 1',
      'depth{peer="a\\"b\\\\c\\nd"} 2',
      '',
    ]);
  });

  test('renders histograms in seconds with cumulative buckets', () => {
    const histogram = new Histogram([1, 25]);
    for (const ms of [1, 2, 3, 100]) histogram.observe(ms);
    expect(shown(() => histogram, { kind: 'histogram' }).slice(1)).toEqual([
      '# TYPE depth histogram',
      'depth_bucket{le="0.001"} 1',
      'depth_bucket{le="0.025"} 3',
      'depth_bucket{le="+Inf"} 4',
      'depth_sum 0.106',
      'depth_count 4',
      '',
    ]);
  });
});
