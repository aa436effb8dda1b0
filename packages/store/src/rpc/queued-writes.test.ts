import { must, Reader, Writer } from '@flotilla/base';
import {
  BatchStatus,
  beginEntry,
  beginResults,
  EntryBody,
  emptyCommand,
  endResults,
  NO_SESSION,
  readBatchReply,
  readResult,
  Status,
  writeBatchHead,
  writeBatchStatus,
  writeCommand,
  writeStatus,
} from '@flotilla/wire';
import { expect, test } from 'vitest';
import { outlineOf, QueuedWrites } from './queued-writes.ts';
import type { ReplyTarget } from './write-batch.ts';

const { results, unknown, noGroup } = BatchStatus;
const { absent, notReady } = Status;

function entryOf(...keys: number[]): Uint8Array {
  const out = new Writer();
  beginEntry(out, EntryBody.clientBatch, keys.length);
  writeBatchHead(out, { session: NO_SESSION, floor: 7 });
  for (const key of keys) writeCommand(out, { ...emptyCommand(), key: Uint8Array.of(key) });
  return out.finish();
}

test.each([
  ['all results', [results, results, results], [absent, absent, absent]],
  ['a retry of what follows a refusal', [results, noGroup], [absent, notReady, notReady]],
  ['the refusal if nothing was applied', [noGroup], noGroup],
  ['an unknown outcome if any part was lost', [results, unknown], unknown],
])('a divided batch is answered once, with %s', (_, outcomes, expected) => {
  const entry = entryOf(0, 1, 2);
  let [parts, answers, refunded] = [0, 0, 0];
  const refund = (operations: number): void => {
    refunded += operations;
  };
  const connection = { replies: new Writer(), replied: () => answers++ };
  const propose = (part: Uint8Array, target: ReplyTarget): void => {
    expect(part).toEqual(entryOf(parts));
    const status = must(outcomes[parts++], 'no part follows a failure');
    if (status === results) {
      const lengthAt = beginResults(target.replies, 1);
      writeStatus(target.replies, absent);
      endResults(target.replies, lengthAt);
    } else writeBatchStatus(target.replies, 1, status);
    target.replied();
  };
  const unused = undefined as never;
  const outline = must(outlineOf(entry), 'a valid batch');
  const writes = new QueuedWrites({
    ...outline,
    entry,
    request: 1,
    account: { user: { limiter: { refund } } } as never,
    deadlineMs: 0,
    partCommandsMax: 3,
    connection,
    propose,
    reject: unused,
  });
  while (!writes.isDone) writes.propose(0);
  const reply = readBatchReply(new Reader(connection.replies.finish()), (bytes) => new Reader(bytes));
  expect(
    reply.status === results ? [0, 1, 2].map(() => readResult(reply.results).status) : reply.status,
  ).toEqual(expected);
  expect(answers).toBe(1);
  expect(refunded).toBe(3 - parts);
});

test('a malformed batch is not divided', () => {
  expect(outlineOf(entryOf(0, 1).subarray(0, -1))).toBeUndefined();
});
