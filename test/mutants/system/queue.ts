import { changeOf } from '../named/mutant.ts';
import { type Row, type Sabotage, type Script, sabotagesOf } from './sabotage.ts';

const claim = changeOf('client/queue/claim.ts');
const attempt = changeOf('client/queue/attempt.ts');

const faults: Script = { test: 'test/client/queue/faults.integration.sim.test.ts' };
const working: Script = { test: 'test/client/queue/working.sim.test.ts' };

const rows: readonly Row[] = [
  [
    'job-completed-without-the-fence',
    'a completion checks the timer of its claim',
    ['a frozen worker that returns'],
    faults,
    claim('tx.check({ key, value: this.#timer.value });', ''),
  ],
  [
    'job-attempt-counted-only-on-failure',
    'the claim counts the attempt',
    ['kills its workers'],
    faults,
    claim('attempt: attempt + 1, running', 'attempt: timer.state.running ? attempt : attempt + 1, running'),
  ],
  [
    'job-completed-through-each-timer',
    'a completion checks the payload',
    ['two timers'],
    faults,
    claim('tx.check({ key: payloadKey, version: payloadVersion });', ''),
  ],
  [
    'job-claim-lost-with-its-reply',
    'after an unknown outcome, a conflict may stem from the same request',
    ['costs no attempt'],
    faults,
    claim('return doubt !== undefined &&', 'return doubt === null &&'),
  ],
  [
    'job-completed-after-its-signal',
    'a handler that returns after its signal has aborted does not complete the job',
    ['returns because of the timeout'],
    working,
    attempt('claim.signal.throwIfAborted();\n    return await', 'return await'),
  ],
];

/** The work queue of the client. */
export const queue: readonly Sabotage[] = sabotagesOf(rows);
