import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, sabotagesOf, type World } from './sabotage.ts';
import { still } from './worlds.ts';

const driver = changeOf('client/core/atomic-reads/atomic-read.ts');
const keys = changeOf('client/core/atomic-reads/atomic-get-many.ts');
const page = changeOf('client/core/atomic-reads/first-page.ts');
const reserve = changeOf('client/core/transactions/reserve.ts');
const scan = changeOf('client/core/operations/scan.ts');
const sets = changeOf('client/core/routing/shard-sets.ts');
const reservations = changeOf('kv/transactions/reservations.ts');
const batch = changeOf('store/rpc/read-batch.ts');

const slow: World = { ...still, thinkMs: 300, faults: ['slow', 'leader-pause'] };
const script = { test: 'test/store/transactions/atomic-reads.integration.test.ts' };
const overload = { test: 'test/sim/admission.integration.test.ts' };
const order = { test: 'packages/kv/src/transactions/reservations.test.ts' };

const rows: readonly Row[] = [
  [
    'atomic-keys-not-validated',
    'getMany validates results that stem from several replies',
    ['atomic reads'],
    slow,
    keys("if (isOneState) return 'valid';", "if (isOneState || true) return 'valid';"),
  ],
  [
    'atomic-page-not-validated',
    'a short scan validates pages that stem from several replies',
    ['atomic reads'],
    slow,
    page("if (isOneState(this.#pages)) return 'valid';", "if (this.#pages.length >= 0) return 'valid';"),
  ],
  [
    'atomic-count-not-repeated',
    'a short count that stems from several states is repeated as a scan',
    ['sees a key once'],
    script,
    changeOf('client/calls/ranges.ts')('if (isOneState ||', 'if (isOneState || total >= 0 ||'),
  ],
  [
    'atomic-read-ignores-its-conflict',
    'a starved read returns only if its commit succeeds',
    ['whose commit has a conflict'],
    script,
    driver('reason === undefined ? conflict === undefined :', 'reason === undefined ? true :'),
  ],
  [
    'atomic-absence-not-validated',
    'a key that is absent at two reads may have been present in between',
    ['an absent key that exists only between'],
    script,
    keys('validations.push({ ...validationOf({ merged, from, to }), coversOneKey: true });', ''),
  ],
  [
    'atomic-reads-for-a-cache',
    "Keyv's getMany validates nothing",
    ['reads each key once'],
    script,
    changeOf('client/adapters/keyv.ts')('getMany(prefixed, false)', 'getMany(prefixed, true)'),
  ],
  [
    'atomic-stamp-of-another-group',
    'a stamp proves nothing once its shard has moved',
    ['a stamp is void'],
    script,
    sets('otherShards: encodeOtherShards([{ shard, depth, epoch }])', 'otherShards: encodeOtherShards([])'),
  ],
  [
    'atomic-read-never-reserves',
    'a starved read delays the writers of its keys',
    ['finishes under continuous writes'],
    script,
    driver('if (fits) yield* this.#reserve(priority, checks);', ''),
  ],
  [
    'atomic-read-never-renews',
    'a slow read renews its reservation',
    ['takes longer than a reservation lasts'],
    script,
    driver('this.#reservation?.renew();', ''),
  ],
  [
    'atomic-reader-trusts-clocks',
    "a reader's second reservation also delays writers whose clocks are behind",
    ['whose clock is behind'],
    script,
    reserve('this.#setPriority(isOldest ?', 'this.#setPriority(isOldest && false ?'),
  ],
  [
    'atomic-reader-delays-own-writes',
    'a transaction that begins to write releases the reservation of a reader',
    ['does not delay its own writes'],
    script,
    reserve('    this.#setPriority(this.#ownPriority);', ''),
  ],
  [
    'atomic-early-stamp-not-validated',
    'a scan past many expired records is validated by stamps from before it',
    ['passes many expired records'],
    script,
    page('validations.push(validationOf({ merged, from: span.from, to: span.to ?? EMPTY_BYTES }));', ''),
  ],
  [
    'atomic-early-stamp-ignores-expiry',
    'a stamp from before a scan does not prove that its records are alive',
    ['passes many expired records'],
    script,
    page('stampless.length === 0 ? [] :', 'stampless.length >= 0 ? [] :'),
  ],
  [
    'atomic-read-never-opens-a-snapshot',
    'a read beyond the limits of a transaction uses a snapshot',
    ['uses a snapshot'],
    script,
    driver('else if (needsMore &&', 'else if (needsMore && fits &&'),
  ],
  [
    'atomic-reservation-delays-long',
    'a write that meets a reservation is repeated soon',
    ['waits only a few milliseconds'],
    script,
    changeOf('store/transactions/throttled-writes.ts')('delayMs === undefined', 'delayMs !== 0'),
  ],
  [
    'atomic-readers-starve-writers',
    'a reservation never delays a write that was refused before it began',
    ['waits only for the reservations'],
    order,
    reservations(' || reservation.turn > turn', ''),
  ],
  [
    'atomic-reservation-awaited-with-locks',
    'a transaction releases its locks when a reservation refuses it',
    ['starve neither writers nor readers'],
    script,
    changeOf('client/core/transactions/step.ts')('return this.hasOtherLocks &&', 'return false &&'),
  ],
  [
    'atomic-renewal-loses-its-turn',
    'a renewed reservation still delays the writes that it has refused',
    ['waits only for the reservations'],
    order,
    reservations('this.#reads.get(priority)?.turn ?? ', ''),
  ],
  [
    'atomic-batch-across-entries',
    'a store marks results as those of one state only if it applied no entry between them',
    ['marks its results'],
    { test: 'packages/store/src/rpc/read-batch.test.ts' },
    batch(' && evaluation.firstIndex === applied.index', ''),
  ],
  [
    'atomic-scan-shares-its-timeout',
    'the validation of a scan has a timeout of its own',
    ['a timeout of its own'],
    script,
    page('return this.core.deadlineMs(this.#options.timeoutMs);', 'return super.deadlineMs;'),
  ],
  [
    'atomic-validation-refused',
    'a validation goes before new calls, and is not refused',
    ['nearly as many scans'],
    overload,
    driver('isFollowUp: true', 'isFollowUp: false'),
  ],
  [
    'atomic-keys-admitted-for-one-round',
    'getMany is refused if it has no time for its validation',
    ['several present keys'],
    overload,
    keys('const ROUNDS = 4;', 'const ROUNDS = 1;'),
  ],
  [
    'atomic-absence-queues-with-scans',
    'the validation of absent keys delays new reads of keys',
    ['several absent keys'],
    overload,
    changeOf('client/core/batching/lane-choice.ts')(' && operation.coversOneKey !== true', ''),
  ],
  [
    'atomic-page-from-every-shard',
    'a scan of large values stays merged',
    ['transfers about what it returns'],
    script,
    scan('return count < limit && count * this.#shardBytesMax < 2 * bytesMax;', 'return false;'),
  ],
];

/** `getMany`, and scans and counts of one page. */
export const atomicReads: readonly Sabotage[] = sabotagesOf(rows);
