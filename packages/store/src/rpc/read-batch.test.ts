import { Reader, Writer } from '@flotilla/base';
import { DataGroup } from '@flotilla/kv';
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
import { openAccess } from '../auth/open-access.ts';
import type { DataReplica } from '../node/data-replicas.ts';
import type { ClientConnection } from './client-connection.ts';
import { ClientReadBatch } from './read-batch.ts';
import type { BatchOwner } from './write-batch.ts';

/** Each read takes 3 ms. */
class SlowGroup extends DataGroup {
  nowMs = 0;
  expiredBytesEach = 0;

  override get expiredBytesRead(): number {
    return (this.nowMs / 3) * this.expiredBytesEach;
  }

  override read(_read: Read, out: Writer): void {
    this.nowMs += 3;
    writeStatus(out, Status.absent);
  }
}

interface Answer {
  readonly statuses: readonly Status[] | 'malformed';
  /** How often the connection was credited with a valid request. */
  readonly vouched: number;
}

function answerTo(kinds: readonly ReadKind[], junk = new Uint8Array(0), expiredBytesEach = 0): Answer {
  const nothing = {} as never;
  const parts = { store: nothing, hasher: nothing, prefix: new Uint8Array(1) };
  const machine = new SlowGroup({ gid: 1, shardCount: 1, ...parts });
  machine.expiredBytesEach = expiredBytesEach;
  const out = new Writer();
  for (const kind of kinds) writeRead(out, { ...emptyRead(), kind });
  out.raw(junk);
  const replies = new Writer();
  let vouched = 0;
  const connection = {
    access: openAccess(),
    replies,
    isCrowded: () => false,
    replied: () => {},
    vouch: () => vouched++,
  };
  const owner = { now: () => machine.nowMs, logTime: () => 0, readAnswered: () => {} };
  const work = new ClientReadBatch(
    owner as unknown as BatchOwner,
    { machine } as unknown as DataReplica,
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
      bytesMax: 1_000_000,
    },
    0,
  );
  work.evaluate();
  work.deliver();
  const reply = readBatchReply(new Reader(replies.finish()), (part) => new Reader(part));
  if (reply.status === BatchStatus.malformed) return { statuses: 'malformed', vouched };
  if (reply.status !== BatchStatus.results) throw new Error(`no results but ${reply.status}`);
  return { statuses: kinds.map(() => readResult(reply.results).status), vouched };
}

test('slow scans defer the rest of their batch', () => {
  const { get, scan } = ReadKind;
  const { absent, notReady } = Status;
  const answersTo = (kinds: readonly ReadKind[]) => answerTo(kinds).statuses;
  expect(answersTo([scan, scan, scan, scan, get])).toEqual([absent, absent, absent, notReady, notReady]);
  expect(answersTo([get, get, get, scan, get])).toEqual([absent, absent, absent, absent, notReady]);
});

test('slow gets defer the rest of their batch after 4 MiB of expired records', () => {
  const gets = new Array<ReadKind>(6).fill(ReadKind.get);
  const { absent, notReady } = Status;
  expect(answerTo(gets, undefined, 1_048_576).statuses).toEqual([
    absent,
    absent,
    absent,
    absent,
    notReady,
    notReady,
  ]);
  expect(answerTo(gets, undefined, 1_000).statuses).toEqual(gets.map(() => absent));
});

test('only valid reads lift the rate limit of a connection', () => {
  expect(answerTo([ReadKind.get])).toEqual({ statuses: [Status.absent], vouched: 1 });
  expect(answerTo([], new Uint8Array(1_000))).toEqual({ statuses: 'malformed', vouched: 0 });
  expect(answerTo([ReadKind.get], new Uint8Array(1))).toEqual({ statuses: 'malformed', vouched: 0 });
  expect(answerTo([])).toEqual({ statuses: [], vouched: 0 });
});
