import { changeOf, type Mutant, mutantsOf } from './mutant.ts';

const guard = changeOf('library/core/state/write-guard.ts');
const machine = changeOf('library/core/state/machine.ts');
const transaction = changeOf('library/core/state/transaction.ts');
const session = changeOf('library/core/proposals/session.ts');
const divergence = changeOf('library/core/divergence.ts');
const bootstrap = changeOf('library/core/members/bootstrap.ts');
const core = changeOf('library/core/node-core.ts');

const OWN = 'docs/internals/library.md';

/** The guarantees of `flotilla/raft`. */
export const library: readonly Mutant[] = mutantsOf('library', [
  [
    'library-repeat-applied',
    'a proposal that is sent again applies once',
    OWN,
    machine('body.sequence !== session.sequence + 1', 'body.sequence > session.sequence + 1'),
  ],
  [
    'library-query-writes',
    'a query cannot change an object in memory',
    OWN,
    guard('compareBytes(before, this.#snapshot) !== 0', 'false'),
  ],
  [
    'library-writer-sampled',
    'a function that has changed the object is checked at every call',
    OWN,
    guard('allowance.hasWritten = true;', ''),
  ],
  [
    'library-shared-allowance',
    'the calls of one function do not use the allowance of another',
    OWN,
    guard("allowances.has(text) ? text : ''", "allowances.has(text) ? '' : ''"),
  ],
  [
    'library-lossy-undo',
    'a write is undone only by an object with the former data',
    OWN,
    changeOf('library/core/state/memory-program.ts')(
      'if (dataHash(this.#encode(restored, versions)) !== dataHash(snapshot)) return false;',
      '',
    ),
  ],
  [
    'library-instance-shared',
    'an instance in a result or an answer is a copy',
    OWN,
    changeOf('library/core/state/copy.ts')(
      'if (isConstant(value)) return value;',
      'if (isConstant(value) || !(isPlainObject(value) || builtInOf(value))) return value;',
    ),
  ],
  [
    'library-sent-call-not-applied',
    'a proposal that was sent has an unknown outcome',
    OWN,
    session("      call.outcome = 'unknown';\n", ''),
  ],
  [
    'library-throw-keeps-writes',
    'the writes of a command that throws are undone',
    OWN,
    machine(
      'if (attempt.isOk) transaction.commit(digest);',
      'transaction.commit(digest);\n    if (attempt.isOk);',
    ),
  ],
  [
    'library-throw-keeps-memory',
    'an object in memory is rebuilt after a throw',
    OWN,
    machine(
      "    else if (isValid || !hasFeature(format, 'refusalsWithoutReload')) this.#loadProgram(false);\n",
      '',
    ),
  ],
  [
    'library-storage-error-caught',
    'an error of the storage is never the outcome of a command',
    OWN,
    transaction('      this.#fault ??= { cause };\n', ''),
  ],
  [
    'library-digest-without-values',
    'the digest covers the written values',
    OWN,
    transaction('        describeValue(digest, value, this.#hashes?.get(key));\n', ''),
  ],
  [
    'library-majority-stops',
    'only a replica that a majority contradicts stops',
    OWN,
    divergence('isMajority(1 + allies.length)', 'isMajority(2 + allies.length)'),
  ],
  [
    'library-divergence-forgotten',
    'a replica that has diverged stays stopped after a restart',
    OWN,
    core('    host.quarantine(replica, verdict.error.message);\n', ''),
  ],
  [
    'library-empty-node-replays',
    'an empty node copies the state',
    OWN,
    changeOf('library/core/limits.ts')('learnersStartFromSnapshot: true', 'learnersStartFromSnapshot: false'),
  ],
  [
    'library-promotion-unchecked',
    'a new member votes only once its digest agrees',
    OWN,
    changeOf('library/core/members/changes.ts')('promotion.isAllowed(leader, change)', 'true'),
  ],
  [
    'library-stop-during-swap',
    'a replica that has diverged keeps voting until a membership change has ended',
    OWN,
    divergence(' && !isSwapping', ''),
  ],
  [
    'library-empty-node-votes',
    'a node that has lost its disk does not take its former Raft ID',
    OWN,
    bootstrap(' && place.storeIncarnation === incarnation', ''),
  ],
  [
    'library-empty-node-founds',
    'a node that would found a second cluster after losing its disk adds no member',
    OWN,
    core('this.#context.peerIds.length < 2', 'this.#context.peerIds.length < 1'),
  ],
]);
