import { Op } from '../data/commands.ts';
import { CheckKind, type Part, type TransactionCommand } from '../transactions/transactions.ts';

const key = Uint8Array.of(1, 2);
const attempt = { session: new Uint8Array(16).fill(3), floor: 5, seq: 9 };
const part: Part = {
  shard: 2,
  checks: [
    { kind: CheckKind.version, key, version: 7 },
    { kind: CheckKind.createVersion, key, version: 0 },
    { kind: CheckKind.value, key, value: key },
    { kind: CheckKind.range, key, to: Uint8Array.of(9), count: 3, version: 8 },
  ],
  writes: [
    { key, value: key, ttl: 1_000 },
    { key, value: key, ttl: 'keep' },
    { key, value: undefined, ttl: 0 },
    { key, value: key, ttl: 'keep', update: 'append', isTtlInitial: false },
    { key, value: key, ttl: 1_000, update: 'increment', isTtlInitial: true },
  ],
};

/** One of each command, with every kind of check and write. */
export const transactionSamples: readonly TransactionCommand[] = [
  { op: Op.prepare, attempt, priority: 11, home: 1, patienceMs: 1_000, part },
  { op: Op.commit, attempt, priority: 11, participants: [3, 4], parts: [part] },
  { op: Op.resolve, attempt, commits: true },
  { op: Op.settle, attempt },
  { op: Op.dropDecision, attempt },
  { op: Op.reserve, priority: 11, part },
];
