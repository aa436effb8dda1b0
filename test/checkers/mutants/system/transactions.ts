import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf, type World } from './sabotage.ts';

const applier = changeOf('kv/transactions/applier.ts');
const batch = changeOf('kv/commands/batch.ts');
const commit = changeOf('client/core/transactions/commit.ts');
const dataGroup = changeOf('kv/data-group.ts');
const entryParts = changeOf('wire/entries/entry-parts.ts');
const expiry = changeOf('kv/records/expiry.ts');
const parts = changeOf('client/core/transactions/parts.ts');
const prepare = changeOf('kv/commands/prepare.ts');
const reads = changeOf('kv/commands/shard-reads.ts');
const recovery = changeOf('store/transactions/recovery.ts');
const table = changeOf('kv/transactions/transaction-table.ts');
const validator = changeOf('kv/transactions/validator.ts');

/** Three stores and two groups. Only the clients have faults. */
const small = { seconds: 4, thinkMs: 15, faults: [] } as const;
const bank: World = { ...small, workload: 'bank' };
const append: World = { ...small, workload: 'append' };
const skew: World = { ...small, workload: 'skew' };
const fencing: World = { ...small, workload: 'fencing', seconds: 8 };
const failing: World = {
  ...append,
  seconds: 8,
  faults: ['leader-crash', 'leader-cut', 'reset', 'power-cut'],
};
const moving: World = { ...append, stores: 3, groups: 3, movesMs: 80 };
const lossy: World = { ...moving, workload: 'bank', seconds: 6, faults: ['move-frames'] };

const stateMachine: Script = { test: 'packages/kv/src/transactions/safety.integration.test.ts' };
const commands: Script = { test: 'packages/kv/src/transactions/applier.test.ts' };
const stores: Script = { test: 'test/store/transactions/recovery.integration.test.ts' };
const waits: Script = { test: 'test/store/transactions/intent-waits.integration.test.ts' };
const client: Script = { test: 'packages/client/src/core/transactions/commit.test.ts' };

const LOCKED_WRITE = `if (
      shard.transactions?.isUncontended === false &&
      shard.transactions.blocks(commandSpan(command), true, now)
    )`;

const validation: readonly Row[] = [
  [
    'transaction-reads-not-validated',
    'a key that a transaction read must still have the same version',
    ['bank'],
    bank,
    validator('return check.version === (', 'return true || check.version === ('),
  ],
  [
    'transaction-range-count-ignored',
    'a scanned range must still have as many records, which reveals deletions',
    ['write skew'],
    skew,
    validator('!isNewer && count === check.count', '!isNewer'),
  ],
  [
    'transaction-range-versions-ignored',
    'a scanned range must have no newer record, which reveals overwrites',
    ['bank'],
    bank,
    validator('isNewer = recordVersion(record) > check.version;', ''),
  ],
  [
    'transaction-empty-pages-not-validated',
    'an empty page is validated too, which reveals insertions',
    ['write skew'],
    skew,
    parts(
      'const version = inside.reduce(',
      'if (inside.length === 0) return undefined;\n  const version = inside.reduce(',
    ),
  ],
  [
    'transaction-stamp-ignores-writes',
    'a read confirms a range only if no entry has changed it since its stamp',
    ['write skew'],
    skew,
    changeOf('kv/transactions/recent-writes.ts')('index > since &&', 'false &&'),
  ],
  [
    'transaction-stamp-ignores-locks',
    'a read confirms a range only if no attempt has prepared a write in it',
    ['a range after a prepared insert'],
    { test: 'packages/kv/src/transactions/range-validation.test.ts' },
    changeOf('kv/group/group-reader.ts')('!isLocked(selection, read, attempt)', 'true'),
  ],
  [
    'transaction-keys-beside-scan-not-validated',
    'a transaction whose ranges reads have confirmed also reads its keys again',
    ['has read a key and a range'],
    { test: 'test/store/transactions/scans.integration.test.ts' },
    commit('this.#validateKeys();', 'this.#finish();'),
  ],
  [
    'transaction-without-writes-not-validated',
    'a read-only transaction validates its reads',
    ['bank'],
    bank,
    parts('checks.length === 1 && checks[0]?.kind', 'checks[0]?.kind'),
  ],
  [
    'transaction-rereads-absent-keys',
    'a second read cannot validate an absent key, which may have existed in between',
    ['only present keys'],
    client,
    parts('&& check.version > 0', ''),
  ],
];

const locks: readonly Row[] = [
  [
    'transaction-starved-by-shared-locks',
    'a starved transaction holds off the shared locks of younger ones',
    ['while others steadily read it'],
    { test: 'test/store/transactions/shared-locks.test.ts' },
    changeOf('kv/transactions/reservations.ts')(
      'if (checks.some((span) => waiter.writes.overlaps(span))) return true;',
      '',
    ),
  ],
  [
    'transaction-shared-increment-stores-its-result',
    'an intent that shares a counter stores its increment, because the result depends on the other intents',
    ['bank'],
    bank,
    applier(
      'encodeTransactionCommand({ ...command, part })',
      'encodeTransactionCommand({ ...command, part: evaluated })',
    ),
  ],
  [
    'transaction-ignores-locks',
    'a prepare or commit waits for conflicting intents',
    ['bank'],
    bank,
    applier('if (locked.length > 0) return LOCKED;', ''),
  ],
  [
    'transaction-absent-keys-not-locked',
    'an intent locks the keys that it checked, also absent ones',
    ['write skew'],
    skew,
    table(
      'checkSpans(part)',
      'checkSpans({ ...part, checks: part.checks.filter((c: any) => c.to || c.version !== 0) })',
    ),
  ],
  [
    'transaction-ranges-not-locked',
    'an intent locks the ranges that it scanned',
    ['write skew'],
    skew,
    table('checkSpans(part)', 'checkSpans({ ...part, checks: part.checks.filter((c: any) => !c.to) })'),
  ],
  [
    'transaction-locks-ignored-by-writes',
    'a plain write waits for locks',
    ['serializability'],
    append,
    batch(LOCKED_WRITE, 'if (false)'),
  ],
  [
    'transaction-locks-ignored-by-gets',
    'a plain get waits for exclusive locks',
    ['serializability'],
    append,
    reads('isHeld || locks?.blocks(keySpan(read.key), false, now) === true', 'false'),
  ],
  [
    'transaction-locks-ignored-by-scans',
    'a scan waits for exclusive locks, also those of absent keys',
    ['a scan waits'],
    stateMachine,
    reads('locks.blocks(scannedSpan(read, stoppedAt), false, now)', 'false'),
  ],
  [
    'transaction-locks-ignored-by-range-deletes',
    'a range delete waits for every lock in its range',
    ['a range delete waits'],
    stateMachine,
    changeOf('kv/transactions/admission.ts')('op === Op.deleteRange ?', 'false ?'),
  ],
  [
    'transaction-waiting-read-not-confirmed',
    'a read that has waited for an intent confirms the leadership again',
    ['confirms the leadership'],
    waits,
    changeOf('store/expiry/waiting-reads.ts')('host.read(replica, batch)', 'host.readNow(replica, batch)'),
  ],
  [
    'transaction-wait-is-remembered',
    'waiting for a lock is not stored as the result of a command',
    ['changes nothing'],
    stateMachine,
    applier(
      "'retryAfterMs' in answer ? answer :",
      "'retryAfterMs' in answer ? (this.#record(shard, attempt, ABORTED), answer) :",
    ),
  ],
  [
    'transaction-lock-hides-a-result',
    'a repeated write receives its stored result even if its key is locked by now',
    ['does not hide the result'],
    stateMachine,
    batch(
      'if (kept !== undefined) {',
      'if (kept !== undefined && !shard.transactions?.isLocked(commandSpan(command), true)) {',
    ),
  ],
  [
    'transaction-token-not-checked',
    'a check of the creation version fails if the key holds another record',
    ['fencing'],
    fencing,
    validator(
      'records.version : records.createVersion',
      'records.version : records.createVersion && check.version',
    ),
  ],
  [
    'transaction-lease-deleted-under-its-lock',
    'a plain write waits for shared locks too',
    ['fencing'],
    fencing,
    batch('blocks(commandSpan(command), true, now)', 'blocks(commandSpan(command), false, now)'),
  ],
  [
    'transaction-lease-expires-under-its-lock',
    'no reader sees a record expire while a prepared transaction depends on it',
    ['fencing'],
    fencing,
    reads('if (isHeld || locks', 'if (locks'),
    changeOf('kv/transactions/shard-transactions.ts')(
      'if (this.intents.size === 0) return [];',
      'return [];',
    ),
  ],
  [
    'transaction-locked-record-is-removed',
    'a time entry skips expired records that are locked',
    ['a postponed expiry'],
    stateMachine,
    expiry(
      'if (shard.transactions?.holdsExpiry(name, heldExpiry(expiresAt, format)) === true) return true;',
      '',
    ),
  ],
  [
    'transaction-locked-record-reads-as-expired',
    'a read of an expired record waits for any lock',
    ['nobody sees a locked record expire'],
    stateMachine,
    reads('if (isHeld || locks', 'if (locks'),
  ],
  [
    'transaction-postponed-expiry-forgotten',
    'the next expiry time of a shard does not pass a record that was skipped',
    ['a postponed expiry'],
    stateMachine,
    expiry('findNextDue(store, shard, shard.nextDue);', 'findNextDue(store, shard, now);'),
  ],
  [
    'transaction-waiting-write-creates-a-row',
    'a write that waits for a lock creates no session row',
    ['changes nothing'],
    stateMachine,
    batch(
      '      if (out !== undefined) writeLocked(out);\n      return;\n    }\n    if (shard.coldBytes',
      '      this.#sessions.touch(row ?? this.#sessions.create(shard, this.#session, this.#sessionMix));\n      if (out !== undefined) writeLocked(out);\n      return;\n    }\n    if (shard.coldBytes',
    ),
  ],
  [
    'transaction-check-sees-a-locked-record-expire',
    'a check of an expired record waits for any lock',
    ['nobody sees a locked record expire'],
    stateMachine,
    validator('this.#isHeld(shard, check.key, records.storedExpiresAt)', 'false'),
  ],
  [
    'transaction-range-sees-a-locked-record-expire',
    'a check of a range waits for any lock on an expired record in it',
    ['nobody sees a locked record expire'],
    stateMachine,
    validator('this.#isHeld(shard, key.subarray(head.length), expiresAt)', 'false'),
  ],
  [
    'transaction-ttl-starts-at-the-prepare',
    'a written TTL starts when the write is installed',
    ['a TTL starts'],
    stateMachine,
    applier(
      'const prepared = this.#table.takeIntent(shard, attempt);',
      'const age = this.#now(shard) - (this.#table.open().intents[0]?.preparedAt ?? 0);\n    const prepared = this.#table.takeIntent(shard, attempt);\n    for (const write of prepared?.part.writes ?? []) if (write.ttl > 0) (write as any).ttl = Math.max(1, write.ttl - age);',
    ),
  ],
  [
    'transaction-waits-for-a-younger-one',
    'a transaction that meets the lock of a younger one has it settled at once',
    ['is wounded by an older'],
    commands,
    applier('holder.isWounded = true;', ''),
  ],
];

const atomicity: readonly Row[] = [
  [
    'transaction-commits-after-one-prepare',
    'a commit is sent only after every prepare has succeeded',
    ['bank'],
    bank,
    commit('} else if (this.#steps.size === 0) {', '} else {\n      this.#steps.clear();'),
  ],
  [
    'transaction-resolve-needs-a-session',
    'an intent is resolved even if its session has expired',
    ['after its session has expired'],
    stateMachine,
    applier(
      'return this.#resolve(shard, command);',
      'return (this.#recall(shard, command.attempt) as any)?.status === Status.transactionFailed ? OK : this.#resolve(shard, command);',
    ),
  ],
  [
    'transaction-prepared-twice',
    'a repeated prepare receives its stored result',
    ['a repeated prepare'],
    stateMachine,
    applier(
      'this.#once(shard, command.attempt, () => this.#prepare(shard, command, body))',
      'this.#prepare(shard, command, body)',
    ),
  ],
  [
    'transaction-committed-twice',
    'a repeated commit receives its stored result',
    ['serializability'],
    failing,
    applier(
      'if (earlier !== undefined) return earlier;',
      'if (earlier !== undefined) return (earlier as any).status === Status.ok ? execute() : earlier;',
    ),
  ],
  [
    'transaction-ownership-before-its-result',
    'a repeated commit receives its stored result even if one of its shards has moved',
    ['after another part has moved'],
    stateMachine,
    applier(
      'case Op.commit:',
      `case Op.commit:
        if (command.parts.some((part) => (this.#shards.get(part.shard)?.state ?? ShardState.serving) !== ShardState.serving))
          return failedTransaction(TransactionFailure.replan);`,
    ),
  ],
  [
    'transaction-replan-not-remembered',
    'a commit that was refused for a missing shard never executes',
    ['when the part arrives'],
    stateMachine,
    applier(
      "'retryAfterMs' in answer ? answer :",
      "'retryAfterMs' in answer || answer.status !== Status.ok ? answer :",
    ),
  ],
  [
    'transaction-commits-after-its-abort',
    'settling an attempt takes its sequence number, so that a late commit fails',
    ['bank'],
    bank,
    applier('return this.#record(home, attempt, ABORTED);', 'return ABORTED;'),
  ],
  [
    'transaction-of-a-future-session-aborted',
    'an attempt whose session is not valid yet cannot be settled',
    ['a future session is not settled'],
    stateMachine,
    applier(
      'if (sessionOpenedAt(attempt.session) > this.#now(home) + sessionLimits.skewMax) return FULL;',
      '',
    ),
  ],
  [
    'transaction-discarded-on-a-timeout',
    'a leader discards an intent only on the answer of its home',
    ['stays atomic'],
    { test: 'test/store/transactions/outage.test.ts' },
    recovery('if (commits || isAborted)', 'if (true)'),
  ],
  [
    'transaction-discarded-by-its-client',
    'a client that has sent the commit does not discard the intents',
    ['bank'],
    bank,
    commit('if (attempt.mayCommit) return;', ''),
  ],
  [
    'transaction-doubt-forgotten',
    'the outcome of a commit without an answer is unknown',
    ['serializability'],
    { ...append, seconds: 8 },
    commit('step.changesData = command.op === Op.commit &&', 'step.changesData = false &&'),
  ],
  [
    'transaction-rerun-after-session-expiry',
    'a commit whose session expired after a lost reply is not run again',
    ['is not run again'],
    client,
    commit('&& step.doubtful', '&& false'),
  ],
  [
    'transaction-renumbered-in-a-future-session',
    'a commit that a delayed copy may still execute keeps its sequence number',
    ['under the same number'],
    client,
    commit('attempt.mayCommit && reason === TransactionFailure.sessionAhead', 'false'),
  ],
  [
    'transaction-decision-dropped-early',
    'a decision is kept until every participant has installed its writes',
    ['bank'],
    lossy,
    recovery('isComplete &&= result?.status === Status.ok;', ''),
  ],
  [
    'transaction-decision-never-dropped',
    'a decision is removed once every participant has installed its writes',
    ['liveness'],
    { ...bank, seconds: 1 },
    applier('this.#table.dropDecision(shard, command.attempt);', ''),
  ],
  [
    'transaction-of-a-dead-client-keeps-its-locks',
    'a leader settles an intent when its patience has run out',
    ['liveness'],
    append,
    recovery('|| intent.settleAt <= logTime', ''),
  ],
  [
    'transaction-patience-without-a-limit',
    'a leader waits at most 10 s for a client, whatever it asks for',
    ['asked for 65535 ms'],
    stores,
    table('Math.min(patienceMs, transactionLimits.slowPatienceMax)', 'patienceMs'),
  ],
  [
    'transaction-decision-ignored',
    'a settle answers that an attempt has committed if there is a decision',
    ['decides by whichever'],
    commands,
    applier('if (this.#table.hasDecision(home, attempt)) return OK;', ''),
  ],
  [
    'transaction-decision-ends-with-its-session',
    'a decision counts until it is dropped, whatever its age',
    ['beyond the life of its session'],
    commands,
    applier(
      'if (this.#table.hasDecision(home, attempt)) return OK;',
      'if (this.#table.hasDecision(home, attempt) && (this.#recall(home, attempt) as any)?.status === Status.ok) return OK;',
    ),
  ],
  [
    'transaction-resolved-by-a-client',
    'only stores settle an attempt, install its writes or drop its decision',
    ['which is for stores'],
    commands,
    prepare('return body.op === Op.resolve && !body.commits;', 'return true;'),
  ],
];

/** A prepare checks all limits, because nothing may refuse the commands that finish a transaction. */
const limits: readonly Row[] = [
  [
    'transaction-limit-ignores-replaced-records',
    'a prepare counts the records that its resolve will read',
    ['its writes will replace'],
    stateMachine,
    validator(
      'for (const { key, update } of part.writes) {',
      'for (const { key, update } of part.writes.slice(0, 0)) {',
    ),
  ],
  [
    'transaction-limit-ignores-checked-records',
    'a prepare examines a bounded number of records',
    ['the ranges that it checks'],
    stateMachine,
    validator('count > transactionLimits.examinedRecords ||', ''),
  ],
  [
    'transaction-limit-of-intents-ignored',
    'a shard holds a bounded number of intents',
    ['number limit of intents'],
    stateMachine,
    applier('if (intents.size >= transactionLimits.intentsPerShard) return FULL;', ''),
  ],
  [
    'transaction-limit-of-intent-bytes-ignored',
    'the intents of a shard have a bounded size',
    ['size limit of intents'],
    stateMachine,
    applier('intentBytes + body.length > transactionLimits.intentBytesPerShard', 'false'),
    applier('intentBytes + stored.length > transactionLimits.intentBytesPerShard', 'false'),
  ],
  [
    'transaction-limit-of-decisions-ignored',
    'a shard holds a bounded number of decisions',
    ['limit of decisions'],
    stateMachine,
    applier('this.#table.of(home).decisions.size >= transactionLimits.decisionsPerShard', 'false'),
  ],
  [
    'transaction-limit-stops-a-resolve',
    'a resolve proceeds at the limit of intents',
    ['number limit of intents'],
    stateMachine,
    applier(
      'return this.#resolve(shard, command);',
      'return this.#table.of(shard).intents.size >= transactionLimits.intentsPerShard ? FULL : this.#resolve(shard, command);',
    ),
  ],
  [
    'transaction-limit-of-rows-stops-a-settle',
    'a settle records the abort even above the limit of session rows',
    ['limit of session rows'],
    stateMachine,
    applier(
      'return this.#record(home, attempt, ABORTED);',
      'return home.rowCount >= sessionLimits.rowsPerShard ? ABORTED : this.#record(home, attempt, ABORTED);',
    ),
  ],
  [
    'transaction-discard-throttled',
    'write throttling does not delay the release of locks',
    ['passes the write throttle'],
    stateMachine,
    prepare(
      'return body.op === Op.resolve && !body.commits;',
      'return body.op === Op.resolve && !body.commits && admits?.(command.shard, 0) !== false;',
    ),
  ],
  [
    'transaction-full-disk-stops-a-leader',
    'a leader proposes recovery commands although its disk is full or slow',
    ['all disks are full'],
    stores,
    changeOf('store/calls/remote-proposer.ts')(
      'respond(replyOf(outcome)); });',
      "respond(replyOf(outcome)); }, { isAllowedOnFullDisk: !('commands' in request) });",
    ),
  ],
  [
    'transaction-full-disk-stops-a-settle',
    'a follower with a full disk accepts a settle',
    ['all disks are full'],
    stores,
    entryParts('.needsSpace) return false;', '.needsSpace) return op === Op.settle;'),
  ],
  [
    'transaction-full-disk-stops-a-resolve',
    'a follower with a full disk accepts a resolve',
    ['all disks are full'],
    stores,
    entryParts('.needsSpace) return false;', '.needsSpace) return op === Op.resolve;'),
  ],
  [
    'transaction-full-disk-stops-a-drop',
    'a follower with a full disk accepts the removal of a decision',
    ['all disks are full'],
    stores,
    entryParts('.needsSpace) return false;', '.needsSpace) return op === Op.dropDecision;'),
  ],
];

const moves: readonly Row[] = [
  [
    'transaction-locks-lost-at-a-restart',
    'a replica rebuilds its locks and decisions when it loads',
    ['serializability', 'state-machine safety', 'shard content'],
    failing,
    dataGroup(
      'if (shard.state === ShardState.serving) this.#loadServing(shard);',
      'if (shard.state === ShardState.serving) findNextDue(this.#store, shard, 0);',
    ),
  ],
  [
    'transaction-locks-lost-in-a-move',
    'the target of a move rebuilds the locks and decisions of the shard',
    ['serializability', 'liveness'],
    moving,
    dataGroup('writer, format, activated', 'writer, format, (shard) => findNextDue(store, shard, 0)'),
  ],
  [
    'transaction-items-not-among-the-changes',
    'intents and decisions that change during a move are copied again',
    ['digest'],
    moving,
    changeOf('kv/items/item-writer.ts')(
      'if (openExport !== undefined)',
      'if (openExport !== undefined && item.kind !== ItemKind.system)',
    ),
  ],
  [
    'transaction-settled-by-a-former-owner',
    'only the group that serves a shard answers settle and resolve',
    ['a former owner'],
    stateMachine,
    changeOf('kv/shards/shard-lookup.ts')(
      'if (shard?.state === ShardState.serving) return shard;',
      'if (shard !== undefined) return shard;',
    ),
  ],
  [
    'transaction-writes-share-a-version',
    'each installed write takes a new revision',
    ['its own version'],
    stateMachine,
    applier(
      'for (const { key, value, ttl, alignTo } of writes) {\n      shard.advanceRevision();',
      'shard.advanceRevision();\n    for (const { key, value, ttl, alignTo } of writes) {',
    ),
  ],
];

/** Isolation, atomicity and recovery of transactions. */
export const transactions: readonly Sabotage[] = sabotagesOf([
  ...validation,
  ...locks,
  ...atomicity,
  ...limits,
  ...moves,
]);
