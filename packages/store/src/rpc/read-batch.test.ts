import { must, Reader, VirtualTime, Writer } from '@flotilla/base';
import { DataGroup, type ReadContext } from '@flotilla/kv';
import {
  BatchStatus,
  emptyRead,
  type Read,
  ReadKind,
  ReadLevel,
  readBatchReply,
  readResult,
  Status,
  writeRead,
  writeStatus,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { Admission } from '../admission/admission.ts';
import { openAccess } from '../auth/open-access.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import { MemoryBound } from '../node/memory-bound.ts';
import type { ClientConnection } from './client-connection.ts';
import { ClientReadBatch } from './read-batch.ts';
import type { BatchOwner } from './write-batch.ts';

/** Each read takes 3 ms. */
class SlowGroup extends DataGroup {
  nowMs = 0;
  expiredBytesEach = 0;
  /** The calls that the first read needs, as a scan that pauses. */
  firstSteps = 1;

  override get expiredBytesRead(): number {
    return (this.nowMs / 3) * this.expiredBytesEach;
  }

  override read(_read: Read, out: Writer, context?: ReadContext): void {
    const steps = must(context?.steps, 'steps');
    this.nowMs += 3;
    const isPaused = this.nowMs / 3 < this.firstSteps;
    steps.paused = isPaused ? ({} as never) : undefined;
    if (isPaused) return;
    // The last step ends early, which leaves time for the next read.
    if (this.firstSteps > 1) this.nowMs -= 3;
    this.firstSteps = 1;
    writeStatus(out, Status.absent);
  }
}

interface Answer {
  readonly statuses: readonly Status[] | 'malformed';
  /** How often the connection was credited with a valid request. */
  readonly vouched: number;
  /** The number of reads before each return to the event loop. */
  readonly steps: readonly number[];
  readonly isOneState?: boolean;
}

function answerTo(
  kinds: readonly ReadKind[],
  junk = new Uint8Array(0),
  expiredBytesEach = 0,
  firstSteps = 1,
  entriesPerStep = 0,
): Answer {
  const nothing = {} as never;
  const parts = { store: nothing, hasher: nothing, prefix: new Uint8Array(1) };
  const machine = new SlowGroup({ gid: 1, shardCount: 1, ...parts });
  machine.expiredBytesEach = expiredBytesEach;
  machine.firstSteps = firstSteps;
  const out = new Writer();
  for (const kind of kinds) writeRead(out, { ...emptyRead(), kind });
  out.raw(junk);
  const replies = new Writer();
  let vouched = 0;
  const connection = {
    access: openAccess(),
    replies,
    isOpen: true,
    acceptsOneState: true,
    remoteAddress: '',
    isCrowded: () => false,
    replied: () => {},
    vouch: () => vouched++,
  };
  const timers = new VirtualTime();
  const now = (): number => machine.nowMs;
  const steps: number[] = [];
  const applied = { index: 1 };
  const afterSteps = (): void => {
    steps.push(machine.nowMs / 3);
    applied.index += entriesPerStep;
  };
  const no = (): boolean => false;
  const admission = new Admission({
    storeId: 's1',
    memory: new MemoryBound(),
    now,
    timers,
    afterSteps,
    isStopped: no,
    busyMs: () => 0,
    replicas: () => [],
    failpoints: undefined,
  });
  const attempt = (_: unknown, step: () => void): boolean => {
    step();
    return true;
  };
  const owner = { now, admission, attempt, logTime: () => 0, readAnswered: () => {}, readLeft: () => {} };
  const work = new ClientReadBatch(
    owner as unknown as BatchOwner,
    { machine, applied } as unknown as DataReplica,
    connection as unknown as ClientConnection,
    {
      head: {
        request: 1,
        gid: 1,
        level: ReadLevel.linearizable,
        maxAgeMs: 0,
        timeLeftMs: 1_000,
        count: kinds.length,
      },
      body: out.finish(),
      at: 0,
      account: admission.accounts.open(connection),
      bytesMax: 1_000_000,
    },
    0,
  );
  work.evaluate();
  work.deliver();
  afterSteps();
  timers.advance(0);
  const reply = readBatchReply(new Reader(replies.finish()), (part) => new Reader(part));
  if (reply.status === BatchStatus.malformed) return { statuses: 'malformed', vouched, steps };
  if (reply.status !== BatchStatus.results) throw new Error(`no results but ${reply.status}`);
  const statuses = kinds.map(() => readResult(reply.results).status);
  return { statuses, vouched, steps, isOneState: reply.isOneState === true };
}

test('slow scans continue in later turns, and all are answered', () => {
  const { get, scan } = ReadKind;
  const statuses = new Array(5).fill(Status.absent);
  expect(answerTo([scan, scan, scan, scan, get])).toMatchObject({ statuses, steps: [1, 2, 3, 4, 5] });
  expect(answerTo([get, get, get, scan, get])).toMatchObject({ statuses, steps: [4, 5] });
});

test('a batch marks its results as those of one state unless an entry was applied between its steps', () => {
  const isOneState = (count: number, entriesPerStep: number) =>
    answerTo(new Array(count).fill(ReadKind.get), undefined, 0, 1, entriesPerStep).isOneState;
  expect([isOneState(64, 1), isOneState(65, 0), isOneState(65, 1)]).toEqual([true, true, false]);
});

test('slow gets yield after 64 records, or after 256 KiB of expired ones', () => {
  const gets = (count: number): ReadKind[] => new Array(count).fill(ReadKind.get);
  expect(answerTo(gets(6), undefined, 65_536).steps).toEqual([4, 6]);
  expect(answerTo(gets(65), undefined, 1_000).steps).toEqual([64, 65]);
});

test('a batch that would miss its deadline returns the results that it has', () => {
  const { statuses } = answerTo(new Array(400).fill(ReadKind.scan));
  expect(statuses).toEqual([...new Array(251).fill(Status.absent), ...new Array(149).fill(Status.notReady)]);
});

test('a late batch completes its paused scan, and begins no other', () => {
  const statusesAfter = (steps: number) =>
    answerTo([ReadKind.scan, ReadKind.scan], undefined, 0, steps).statuses;
  expect(statusesAfter(200)).toEqual([Status.absent, Status.absent]);
  expect(statusesAfter(300)).toEqual([Status.absent, Status.notReady]);
});

test('only valid reads lift the rate limit of a connection', () => {
  expect(answerTo([ReadKind.get])).toMatchObject({ statuses: [Status.absent], vouched: 1 });
  expect(answerTo([], new Uint8Array(1_000))).toMatchObject({ statuses: 'malformed', vouched: 0 });
  expect(answerTo([ReadKind.get], new Uint8Array(1))).toMatchObject({ statuses: 'malformed', vouched: 0 });
  expect(answerTo([])).toMatchObject({ statuses: [], vouched: 0 });
});
