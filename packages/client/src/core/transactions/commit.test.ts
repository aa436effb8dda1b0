import { must, Prng, utf8Encode, VirtualTime, Xxh64 } from '@flotilla/base';
import { CheckKind, decodeTransactionCommand, Op, Status, TransactionFailure } from '@flotilla/wire';
import { ShardMap } from '@flotilla/wire/internal/shard-map';
import { expect, test } from 'vitest';
import type { ClientCore } from '../client-core.ts';
import { TransactionCommit } from './commit.ts';
import { HomeKeys } from './home-keys.ts';
import { checksToReread } from './parts.ts';
import type { Step } from './step.ts';

// Answers that need sessions which are hours old or early. The test plays the dispatcher.

function startCommit() {
  const time = new VirtualTime();
  const steps: Step[] = [];
  let seq = 0;
  const core = {
    ports: { clock: time, timers: time, random: new Prng(1), hasher: new Xxh64() },
    routes: { shardCount: 1, owner: [1], map: new ShardMap({ shardCount: 1 }) },
    homeKeys: new HomeKeys(time),
    settings: {},
    links: { congestedMs: 0 },
    deadlineMs: (timeoutMs: number) => timeoutMs,
    whenRouted: (_: number, done: (failure: undefined) => void) => done(undefined),
    openSession: () => ({ id: new Uint8Array(16), floor: 0, shards: new Set(), take: () => seq++ }),
    releaseSequence: () => {},
    submit: (step: Step) => steps.push(step),
  } as unknown as ClientCore;
  const writes = [{ key: utf8Encode('k'), value: utf8Encode('v'), ttl: 0 }];
  const commit = new TransactionCommit(core, { checks: [], writes, priority: 1 }, 60_000, () => {});
  commit.start();
  return {
    commit,
    attempts: () =>
      steps
        .map(({ value }) => decodeTransactionCommand(Op.commit, must(value, 'a command')))
        .map((command) => (command.op === Op.commit ? command.attempt.seq : -1)),
    refuse(reason: TransactionFailure, wasLost: boolean): void {
      const step = must(steps.at(-1), 'a step');
      step.doubtful ||= wasLost;
      step.result = { status: Status.transactionFailed, reason, shard: 0, index: 0, number: 0 };
      step.settled();
      time.advance(5_000);
    },
  };
}

test('a commit is not run again if its session expires after a lost reply', () => {
  const { commit, attempts, refuse } = startCommit();
  refuse(TransactionFailure.sessionExpired, false);
  refuse(TransactionFailure.sessionExpired, true);
  expect(attempts()).toEqual([0, 1]);
  expect(commit.failure).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
});

test('a commit of a future session is repeated under the same number', () => {
  const { attempts, refuse } = startCommit();
  refuse(TransactionFailure.sessionAhead, false);
  expect(attempts()).toEqual([0, 0]);
});

test('only present keys are validated by a second read', () => {
  const read = (key: string, version: number) => ({ kind: CheckKind.version, key: utf8Encode(key), version });
  expect(checksToReread([read('a', 1), read('b', 2)])).toHaveLength(2);
  expect(checksToReread([read('a', 1), read('b', 0)])).toBeUndefined();
});
