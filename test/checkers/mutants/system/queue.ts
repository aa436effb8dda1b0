import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const claim = changeOf('client/queue/claim.ts');
const handler = changeOf('client/queue/handler.ts');
const worker = changeOf('client/queue/worker.ts');
const transition = changeOf('client/queue/transition.ts');
const batch = changeOf('client/queue/batch.ts');
const working: Script = { test: 'test/store/client/queue/working.integration.test.ts' };
const turns = changeOf('client/queue/turns.ts');
const advance = changeOf('client/queue/schedules/advance.ts');
const attempt = changeOf('client/queue/attempt.ts');

const faults: Script = { test: 'test/store/client/queue/faults.integration.test.ts' };
const ending: Script = { test: 'test/store/client/queue/ending.integration.test.ts' };
const schedules: Script = { test: 'test/store/client/queue/schedules.integration.test.ts' };
const sharing: Script = { test: 'test/store/client/queue/sharing.integration.test.ts' };

const rows: readonly Row[] = [
  [
    'occurrence-added-twice',
    'a process adds only the occurrences after the recorded one',
    ['every committed job'],
    { test: 'test/store/client/queue/seeds.integration.test.ts' },
    advance('Math.max(at + shift, since)', 'this.#from'),
  ],
  [
    'occurrence-added-by-each-zone-data',
    'a process compares the local time of the last occurrence',
    ['other zone data'],
    schedules,
    advance('at + shift,', 'at + 0 * shift,'),
  ],
  [
    'occurrence-of-a-replaced-declaration',
    'only the latest declaration adds jobs',
    ['replaces the times'],
    schedules,
    advance('now < resumeAt', 'now < 0'),
  ],
  [
    'occurrence-of-a-declaration-that-returned',
    'a later declaration regains the schedule from an earlier one',
    ['no process has the later one'],
    schedules,
    advance(' && other.declared >= declared', ' && this.#declared !== undefined'),
  ],
  [
    'occurrence-of-a-redeclared-name',
    'a client closes its earlier schedule with the same name',
    ['several declarations'],
    schedules,
    changeOf('client/queue/schedules/schedule.ts')(
      'replaced = closeSchedule(scope, name)',
      'replaced = undefined',
    ),
  ],
  [
    'occurrence-of-a-removed-schedule',
    'a running schedule ends when its record is marked as removed',
    ['unschedule ends'],
    schedules,
    advance('stored !== undefined && this.#isRemoved(stored)', 'false'),
  ],
  [
    'removed-schedule-resumed',
    'a running schedule notices a removal that a declaration has followed',
    ['at once after unschedule'],
    schedules,
    advance('removedAt >= start.at', 'false'),
  ],
  [
    'schedule-ended-by-a-restore',
    'a restored record does not end a schedule that was declared after its removal',
    ['restored record'],
    schedules,
    advance('removedAt >= start.at', 'true'),
  ],
  [
    'occurrence-lost-after-a-rollback',
    'a former rule regains its start',
    ['after a canary'],
    schedules,
    changeOf('client/queue/schedules/record.ts')(
      'known.find((it) => it.rule === rule)?.since ?? from',
      'from',
    ),
  ],
  [
    'job-completed-without-the-fence',
    'a completion checks that the timer which it deletes is current',
    ['moves during its commit'],
    faults,
    claim('tx.check({ ...check, key: inner.stored(check.key) });', ''),
  ],
  [
    'job-discarded-after-its-claim',
    'the first attempt that finishes completes the job',
    ['after its claim has expired'],
    faults,
    claim('isLate ? await currentFence(this.#scope, this.#timer) :', 'isLate ? ownFence(this.#timer) :'),
  ],
  [
    'job-completed-after-its-hand-back',
    'an attempt that was handed back cannot complete the job',
    ['was handed back'],
    ending,
    claim('this.#isGivenUp = true;', ''),
  ],
  [
    'job-completion-overtaken-by-the-next-job',
    'a handler keeps its slot for a while after the loss of its claim',
    ['before the next job', 'after its claim has expired'],
    faults,
    attempt('LOST_SLOT * ttl', '0 * ttl'),
  ],
  [
    'job-attempt-counted-only-on-failure',
    'the claim counts the attempt',
    ['kills its workers'],
    faults,
    claim('attempt: attempt + 1,', 'attempt: timer.state.running ? attempt : attempt + 1,'),
  ],
  [
    'job-completed-through-each-timer',
    'a completion checks the payload',
    ['two timers', 'leaves a completed job'],
    faults,
    claim('tx.check({ key: inner.stored(PAYLOADS + this.id), version: payloadVersion });', ''),
  ],
  [
    'job-claim-lost-with-its-reply',
    'after an unknown outcome, a conflict may stem from the same request',
    ['costs no attempt'],
    faults,
    transition('return doubt !== undefined &&', 'return doubt === null &&'),
  ],
  [
    'job-completed-after-its-signal',
    'a handler that returns after its signal has aborted does not complete the job',
    ['returns because of its signal'],
    sharing,
    handler('signal?.throwIfAborted();', ''),
  ],
  [
    'job-discarded-after-a-long-computation',
    'a late renewal does not end the claim of a handler that has not read its signal',
    ['keeps its claim'],
    sharing,
    claim('if (this.#isWatched) this.#lose(LATE);', 'this.#lose(LATE);'),
  ],
  [
    'job-aborted-directly-after-a-stall',
    'a handler has time to finish after a stall',
    ['after a stall'],
    sharing,
    claim('leftMs <= 0 || !this.#isWatched', 'true'),
  ],
  [
    'job-aborted-by-reading-its-signal',
    'reading the signal after a stall does not abort it',
    ['reads its signal after a stall'],
    sharing,
    claim('if (this.#isLate) this.#lose(LATE);', 'this.checkAge();'),
  ],
  [
    'job-claimed-again-by-its-worker',
    'a worker does not claim the expired claim of its own attempt',
    ['after a stall'],
    sharing,
    worker('attempt.id === id', 'attempt.id === id && false'),
  ],
  [
    'job-handlers-started-in-one-turn',
    'renewals run between handlers that compute',
    ['computations add up'],
    sharing,
    turns('>= TURN_MS', '< -TURN_MS'),
  ],
  [
    'job-handed-back-with-its-attempt',
    'a job that is handed back uses no attempt',
    ['hands back'],
    ending,
    claim('#origin.at, { attempt,', '#origin.at, { attempt: attempt + 1,'),
  ],
  [
    'job-handed-back-too-late',
    'a drain hands back its jobs before the client closes',
    ['hands back'],
    ending,
    worker('timeoutMs - Math.min(HAND_BACK_MS, timeoutMs / 4)', 'timeoutMs'),
  ],
  [
    'job-started-by-a-closing-worker',
    'a closing worker hands back a job whose claim was in progress',
    ['has not started'],
    ending,
    worker('if (signal.aborted) attempt.handBack(CLOSED);', ''),
  ],
  [
    'job-failed-by-its-neighbour',
    'a crash beside other jobs does not fail a job',
    ['fails only itself'],
    sharing,
    attempt(' && !claim.followsSharedCrash', ''),
  ],
  [
    'job-never-run-alone',
    'a job whose claims keep expiring runs alone',
    ['fails only itself'],
    sharing,
    attempt('if (start.isAlone) await claim.markAlone();', ''),
  ],
  [
    'job-run-alone-for-ever',
    'a handler without a timeout pauses its worker for at most one TTL',
    ['only for the TTL'],
    sharing,
    worker('if (timeout !== undefined) return end;', 'if (timeout !== null) return end;'),
  ],
  [
    'job-started-before-the-last-completion',
    'a handler starts after the completion whose slot it takes',
    ['has been committed'],
    sharing,
    worker('const after = endOf(this.#completing);', 'const after = endOf([]);'),
  ],
  [
    'job-completion-failed-by-the-next-claim',
    'each change of a refused batch is sent alone',
    ['lost race for the next job'],
    sharing,
    batch('pending.length === 1', 'pending.length > 0'),
  ],
  [
    'job-deleted-without-the-fence',
    'the completion of a handler that returns checks its claim',
    ['removed job that returns'],
    working,
    claim('return await commit({', 'return await ((change) => commit({ ...change, checks: [] }))({'),
  ],
  [
    'job-slot-kept-after-its-claim',
    'a lost claim frees its slot',
    ['frees the slot'],
    ending,
    attempt('this.isCompleting || this.#end()', 'this.isCompleting'),
  ],
  [
    'job-taken-by-the-holder-of-the-lock',
    'a worker releases the idle lock when it claims',
    ['take turns'],
    sharing,
    worker('void this.#idle.leave();\n    const suspect', 'const suspect'),
  ],
];

/** The work queue of the client. */
export const queue: readonly Sabotage[] = sabotagesOf(rows);
