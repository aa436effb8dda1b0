import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { gatewayMetrics } from './metrics.ts';

test('the manual lists exactly the metrics of a gateway', () => {
  const page = readFileSync(new URL('../../../../docs/operations/networking.md', import.meta.url), 'utf8');
  const rows = page.matchAll(
    /^\| `((?:flotilla|process)_\w+)(?:\{(\w+)\})?` +\| (Histogram\. )?(.*?) +\|$/gm,
  );
  const documented = Array.from(rows, ([, name = '', label, mark, help]) => {
    const scalar = name.endsWith('_total') ? 'counter' : 'gauge';
    return [name, mark === undefined ? scalar : 'histogram', label, help];
  });
  expect(documented).toEqual(gatewayMetrics.map(({ name, kind, label, help }) => [name, kind, label, help]));
});
