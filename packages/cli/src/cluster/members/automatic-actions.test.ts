import { expect, test } from 'vitest';
import { automaticAction } from './automatic-actions.ts';

test.each([
  ['rebalance', 'store s1, by policy', 'rebalance'],
  ['rebalance', '127.0.0.1:50000', undefined],
  ['replace s2 by s2 in group 1', 'store s2', 'rebuild'],
  ['replace s2 by s2 in group 1', '127.0.0.1:50000', undefined],
  ['the new replica of group 1 on s4 stopped: it is taken back', 'store s4', 'cancel'],
  ['compact the state file of store s2: 190 of its 200 MiB were free', 'store s1, by policy', 'compact'],
  ['compact the state file of store s2', '127.0.0.1:50000', undefined],
  ['group 1 replaced s2 by s2', 'store s1', undefined],
])('"%s" by %s is listed as %s', (cause, author, kind) => {
  expect(automaticAction({ number: 7, atMs: 0, cause, author })?.kind).toBe(kind);
});
