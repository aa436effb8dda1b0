import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const scan = changeOf('kv/scans/mapped-scan.ts');

const group: Script = { test: 'packages/kv/src/scans/mapped-scan.test.ts' };
const rights: Script = { test: 'test/store/auth/rules.test.ts' };
const client: Script = { test: 'test/store/requests/mapped-scans.test.ts' };

const rows: readonly Row[] = [
  [
    'mapped-scan-ignores-locked-records',
    'a mapped scan waits for the intents of its records',
    ['waits for the locks'],
    group,
    scan('this.spans?.push(keySpan(key.subarray(head.length)));', ''),
  ],
  [
    'mapped-scan-ignores-locked-entries',
    'a mapped scan waits for the intents of its range',
    ['waits for the locks'],
    group,
    scan('this.spans?.push(scannedSpan(read, stoppedAt));', ''),
  ],
  [
    'mapped-scan-starves',
    'the success of another read does not end the protection of a mapped scan',
    ['protected until it succeeds'],
    group,
    scan('now, name);', 'now);'),
  ],
  [
    'mapped-scan-returns-expired-records',
    'a mapped scan returns nothing that has expired',
    ['has expired'],
    group,
    scan('isExpired(recordExpiresAt(record), this.#cutoff)', 'false'),
  ],
  [
    'mapped-scan-returns-part',
    'a mapped scan is whole or declined',
    ['names no valid key'],
    group,
    scan('return isValid;', 'return true;'),
  ],
  [
    'mapped-scan-reveals-records',
    'a mapped scan needs the right to its records',
    ['a mapped scan needs'],
    rights,
    changeOf('store/auth/rules.ts')('read.hasRange(recordPrefix, prefixEnd(recordPrefix))', 'true'),
  ],
  [
    'mapped-scan-reveals-guard',
    'a mapped scan needs the right to its guard',
    ['a mapped scan needs'],
    rights,
    changeOf('store/auth/rules.ts')('rights.read.has((scan.mapping as Mapping).guard)', 'true'),
  ],
  [
    'mapped-scan-crosses-shards',
    'the keys of a mapped scan share a hash tag',
    ['several shards'],
    client,
    changeOf('client/calls/scan-mapped.ts')('!hasHashTag(from.subarray(0, shared))', 'false'),
  ],
  [
    'mapped-scan-reaches-old-store',
    'only a store with the capability gets a mapped scan',
    ['a store of 0.8.0'],
    client,
    changeOf('client/core/batching/collect.ts')('!link.servesMappedScans', 'false'),
  ],
];

export const mappedScans: readonly Sabotage[] = sabotagesOf(rows);
