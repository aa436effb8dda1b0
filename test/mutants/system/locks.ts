import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const lease = changeOf('client/leases/lease.ts');

const cluster: Script = { test: 'test/store/leases.test.ts' };

const rows: readonly Row[] = [
  [
    'lock-granted-twice',
    'only a write to an absent key grants a lease',
    ['outlives its TTL'],
    cluster,
    lease('ifAbsent: true, ', ''),
  ],
  [
    'lock-renewed-by-a-former-holder',
    'a renewal is conditional on the version of the record',
    ['whose record was replaced'],
    cluster,
    lease(', ifVersion: this.#version })\n      ).version', ' })\n      ).version'),
  ],
  [
    'lock-released-by-a-former-holder',
    'a release is conditional on the version of the record',
    ['a partitioned holder'],
    cluster,
    lease("'', { ifVersion: this.#version })", "'', {})"),
  ],
  [
    'lock-of-a-successor-adopted',
    'after a conflict, a holder continues only if the record has its token',
    ['a partitioned holder'],
    cluster,
    lease('record?.createVersion !== this.token', 'record === undefined'),
  ],
  [
    'lock-signal-outlives-the-record',
    'the signal aborts before the record can expire',
    ['a partitioned holder'],
    cluster,
    lease('const LOST_AT = 0.8;', 'const LOST_AT = 2;'),
  ],
  [
    'lock-timed-from-the-reply',
    'a lease is valid from when its request was sent',
    ['arrives too late'],
    cluster,
    lease(
      'new HeldLease(scope, terms, version, sentAtMs)',
      'new HeldLease(scope, terms, version, core.ports.clock.monoMs())',
    ),
  ],
  [
    'lock-granted-too-late',
    'a lease that has already ended is not returned',
    ['arrives too late'],
    cluster,
    lease('if (!lease.signal.aborted) return lease;', 'if (lease.token > 0) return lease;'),
  ],
  [
    'lock-check-without-its-token',
    'the check of a lease names its token',
    ['a partitioned holder'],
    cluster,
    lease('{ key: terms.key, createVersion: token }', '{ key: terms.key, value: terms.value }'),
  ],
];

/** The leases of clients, on which locks and elections are built. */
export const locks: readonly Sabotage[] = sabotagesOf(rows);
