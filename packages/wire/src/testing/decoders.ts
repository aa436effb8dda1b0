import { EMPTY_BYTES, MessageKind, Reader, utf8Encode, viewOf, Writer, Xxh64 } from '@flotilla/base';
import { writeBackupPage } from '../backup/backup-items.ts';
import {
  BackupStep,
  readBackupPageResult,
  readBackupRequest,
  writeBackupRequest,
} from '../backup/backup-messages.ts';
import { JournalStep, journalRequest } from '../backup/journal-messages.ts';
import {
  decodeRestoreCommand,
  decodeRestoreState,
  encodeRestoreCommand,
  encodeRestoreState,
  RestorePhase,
  RestoreStep,
} from '../backup/restore.ts';
import {
  type ClusterConfig,
  defaultPolicy,
  newGroupRecord,
  readConfig,
  writeConfig,
} from '../config/config.ts';
import { diffConfig, readConfigDelta, writeConfigDelta } from '../config/config-delta.ts';
import { beginFrame, FrameKind, openFrame, sealFrame } from '../connection/frames.ts';
import {
  Role,
  readClientWelcome,
  readHello,
  readRefusal,
  writeClientWelcome,
  writeHello,
  writeRefusal,
} from '../connection/handshake.ts';
import {
  decodeRelayedCaller,
  decodeRelayFrame,
  encodeRelayedCaller,
  encodeRelayFrame,
  RelayEvent,
} from '../connection/relay.ts';
import { emptyCommand, Op, readCommand, writeCommand } from '../data/commands.ts';
import { readLockWaitRequest, writeLockWaitRequest } from '../data/locks.ts';
import { writeMappedEntry, writeMappedRecord } from '../data/mapped-page.ts';
import { PinStep, pinReply, pinRequest } from '../data/read-snapshots.ts';
import { emptyRead, ReadKind, readRead, readReadHead, writeRead, writeReadHead } from '../data/reads.ts';
import {
  BatchStatus,
  readBatchReply,
  readWriteHead,
  writeBatchWait,
  writeWriteHead,
} from '../data/requests.ts';
import { beginPage, endPage, readResult, Status, writePageRecord, writeRefused } from '../data/results.ts';
import {
  beginEvents,
  endEvents,
  FilterKind,
  readPoll,
  readPollResult,
  writeEvent,
  writePoll,
} from '../data/watch.ts';
import { beginEntry, EntryBody, readBatchHead, readEntryHead, writeBatchHead } from '../entries/entry.ts';
import { entryParts } from '../entries/entry-parts.ts';
import { readTimeBody, writeTimeBody } from '../entries/time-entries.ts';
import {
  decodeStatementRequests,
  encodeStatementRequests,
  openBatch,
  signBatch,
} from '../evidence/statements.ts';
import { readMoveEntry, readMoveOutcome, writeMoveEntry, writeMoveOutcome } from '../moves/move-entries.ts';
import {
  decodeCopyRequest,
  decodeMoveReply,
  decodeMoveStepRequest,
  decodeMoveStepResult,
  encodeCopyRequest,
  encodeMoveReply,
  encodeMoveStepRequest,
  encodeMoveStepResult,
  openDelta,
  openPage,
  sealDelta,
  sealPage,
} from '../moves/move-messages.ts';
import {
  readHeartbeatAcks,
  readHeartbeats,
  readRaftMessage,
  readVoteRefusal,
  writeHeartbeatAcks,
  writeHeartbeats,
  writeRaftMessage,
  writeVoteRefusal,
} from '../replication/raft-frames.ts';
import {
  readSnapshotAck,
  readSnapshotChunk,
  readSnapshotOffer,
  writeSnapshotChunk,
  writeSnapshotOffer,
} from '../replication/snapshot-frames.ts';
import {
  readSnapshotSummary,
  readSnapshotSummaryReply,
  writeSnapshotSummary,
  writeSnapshotSummaryReply,
} from '../replication/snapshot-summaries.ts';
import { KeyQueueMode, readKeyQueueRequest, writeKeyQueueRequest } from '../transactions/key-queues.ts';
import {
  decodeRecoveryReply,
  decodeRecoveryRequest,
  encodeRecoveryReply,
  encodeRecoveryRequest,
} from '../transactions/recovery-messages.ts';
import { decodeTransactionCommand, encodeTransactionCommand } from '../transactions/transactions.ts';
import { outcomes, replies, requests, stepReplies, steps } from './move-samples.ts';
import { transactionSamples } from './transaction-samples.ts';

/** This package's decoders of external input, each with a valid sample, for fuzz tests. */

function written(write: (out: Writer) => void): Uint8Array {
  const out = new Writer(8);
  write(out);
  return out.finish();
}

const hasher = new Xxh64();
const group = { gid: 1, incarnation: 2 };
const replicas = [{ raftId: 1, storeId: 's1', storeIncarnation: 'i' }];
const message = {
  kind: MessageKind.app,
  from: 1,
  to: 2,
  term: 3,
  logTerm: 2,
  index: 3,
  commit: 4,
  vote: 0,
  reject: false,
  rejectHint: 0,
  entries: [{ index: 4, term: 2, kind: 0, data: utf8Encode('data') }],
  snapshot: {
    index: 1,
    term: 1,
    confState: { voters: [1], votersOutgoing: [], learners: [2], learnersNext: [], autoLeave: false },
    data: EMPTY_BYTES,
  },
  context: utf8Encode('c'),
  responses: [],
} as const;
const config: ClusterConfig = {
  number: 3,
  cause: 'join 1',
  author: 'a',
  atMs: 5,
  shards: [
    { owner: 1, epoch: 1, intent: { moveId: 3, target: 2, phase: 0, paused: false, next: 1 }, pinned: true },
    { owner: 1, epoch: 1, intent: undefined, pinned: false },
  ],
  groups: [
    {
      ...newGroupRecord(1, 2, replicas),
      change: {
        id: 3,
        add: { raftId: 2, storeId: 's2', storeIncarnation: 'i' },
        remove: 1,
        cancelling: false,
      },
    },
  ],
  controller: newGroupRecord(0, 0, replicas),
  stores: [
    { storeId: 's1', incarnation: 'i', address: 'a:1', addressVersion: 1, zone: 'z', draining: false },
  ],
  policy: defaultPolicy,
  format: 2,
};

/** Recomputes the trailing checksum, to test corruption that the checksum does not detect. */
function resealed(bytes: Uint8Array): Uint8Array {
  if (bytes.length < 8) return bytes;
  const sealed = bytes.slice();
  hasher.hash(sealed.subarray(0, -8));
  const view = viewOf(sealed);
  view.setUint32(sealed.length - 8, hasher.low, true);
  view.setUint32(sealed.length - 4, hasher.high, true);
  return sealed;
}

export type Decoder = readonly [string, (bytes: Uint8Array) => unknown, Uint8Array];

export const decoders: readonly Decoder[] = [
  [
    'command',
    (bytes) => readCommand(new Reader(bytes), emptyCommand()),
    written((out) => writeCommand(out, { ...emptyCommand(), key: utf8Encode('k'), flags: 31 })),
  ],
  ['entry head', readEntryHead, written((out) => beginEntry(out, EntryBody.clientBatch, 20))],
  [
    'batch of a log',
    entryParts,
    written((out) => {
      beginEntry(out, EntryBody.clientBatch, 1);
      writeBatchHead(out, { session: new Uint8Array(16), floor: 1 });
      writeCommand(out, { ...emptyCommand(), key: utf8Encode('k') });
    }),
  ],
  [
    'batch head',
    (bytes) => readBatchHead(new Reader(bytes)),
    written((out) => writeBatchHead(out, { session: new Uint8Array(16), floor: 3 })),
  ],
  [
    'time entry',
    (bytes) => readTimeBody(new Reader(bytes)),
    written((out) => writeTimeBody(out, [{ shard: 1, items: 3 }])),
  ],
  ['result', (bytes) => readResult(new Reader(bytes)), written((out) => writeRefused(out, 'because'))],
  [
    'page',
    (bytes) => readResult(new Reader(bytes)),
    written((out) => {
      const at = beginPage(out);
      writePageRecord(out, utf8Encode('k'), 1, 1, utf8Encode('v'));
      endPage(out, at, 1, true);
    }),
  ],
  [
    'read',
    (bytes) => readRead(new Reader(bytes), emptyRead()),
    written((out) => writeRead(out, { ...emptyRead(), kind: ReadKind.scan, key: utf8Encode('k') })),
  ],
  [
    'mapped scan',
    (bytes) => readRead(new Reader(bytes), emptyRead()),
    written((out) => {
      const mapping = { guard: utf8Encode('g'), recordPrefix: utf8Encode('r/') };
      writeRead(out, { ...emptyRead(), kind: ReadKind.scanMapped, limit: 1, mapping });
    }),
  ],
  [
    'mapped page',
    (bytes) => readResult(new Reader(bytes)),
    written((out) => {
      out.u8(Status.mappedPage);
      out.u32(1);
      writeMappedEntry(out, utf8Encode('entry'), utf8Encode('name'));
      writeMappedRecord(out, 2, 1, utf8Encode('record'));
      writeMappedRecord(out, 3, 3, utf8Encode('guard'));
    }),
  ],
  [
    'merged scan',
    (bytes) => readRead(new Reader(bytes), emptyRead()),
    written((out) =>
      writeRead(out, { ...emptyRead(), kind: ReadKind.scan, otherShards: new Uint8Array(12) }),
    ),
  ],
  [
    'validation of a range',
    (bytes) => readRead(new Reader(bytes), emptyRead()),
    written((out) =>
      writeRead(out, {
        ...emptyRead(),
        kind: ReadKind.scan,
        otherShards: new Uint8Array(8),
        validation: { stamp: { index: 7, expiresAt: 9 }, attempt: { session: new Uint8Array(16), seq: 1 } },
      }),
    ),
  ],
  [
    'read head',
    (bytes) => readReadHead(new Reader(bytes)),
    written((out) =>
      writeReadHead(out, { request: 1, gid: 2, level: 0, maxAgeMs: 3, timeLeftMs: 4, count: 5 }),
    ),
  ],
  [
    'write head',
    (bytes) => readWriteHead(new Reader(bytes)),
    written((out) => writeWriteHead(out, { request: 1, gid: 2, timeLeftMs: 3 })),
  ],
  [
    'batch reply',
    (bytes) => readBatchReply(new Reader(bytes), (part) => new Reader(part)),
    written((out) => writeBatchWait(out, 1, BatchStatus.overloaded, 2, 'why')),
  ],
  ['config', readConfig, written((out) => writeConfig(out, config))],
  [
    'config delta',
    readConfigDelta,
    written((out) =>
      writeConfigDelta(
        out,
        diffConfig(
          { ...config, number: 2, groups: [], stores: [], policy: { ...defaultPolicy, auto: true } },
          config,
        ),
      ),
    ),
  ],
  [
    'hello',
    readHello,
    written((out) =>
      writeHello(out, {
        role: Role.peer,
        protocolMin: 1,
        protocolMax: 1,
        formatMin: 1,
        formatMax: 1,
        clusterId: 'c',
        storeId: 's',
        incarnation: 'i',
        run: 1,
        address: 'a',
        lane: 1,
        meantFor: 't',
        addressBook: [{ storeId: 's', incarnation: 'i', address: 'a', version: 1 }],
      }),
    ),
  ],
  [
    'client welcome',
    readClientWelcome,
    written((out) =>
      writeClientWelcome(out, {
        protocol: 1,
        clusterId: 'c',
        storeId: 's',
        session: new Uint8Array(16),
        wallMs: 1,
        config: EMPTY_BYTES,
      }),
    ),
  ],
  ['refusal', readRefusal, written((out) => writeRefusal(out, { code: 'c', message: 'm' }))],
  [
    'raft message',
    (bytes) => readRaftMessage(new Reader(bytes)),
    written((out) => writeRaftMessage(out, group, message)),
  ],
  [
    'beats',
    readHeartbeats,
    written((out) =>
      writeHeartbeats(out, 1, [
        {
          group,
          from: 1,
          to: 2,
          term: 3,
          commit: 4,
          leaderCommit: 5,
          answered: 0,
          quiesceAt: 0,
          context: EMPTY_BYTES,
        },
      ]),
    ),
  ],
  [
    'beat acks',
    readHeartbeatAcks,
    written((out) =>
      writeHeartbeatAcks(out, [
        { group, from: 1, to: 2, term: 3, round: 4, quiescedAt: 0, context: EMPTY_BYTES },
      ]),
    ),
  ],
  [
    'vote refusal',
    readVoteRefusal,
    written((out) => writeVoteRefusal(out, { group, to: 1, remainingMs: 2 })),
  ],
  [
    'snapshot offer',
    readSnapshotOffer,
    written((out) =>
      writeSnapshotOffer(out, { group, from: 1, to: 2, stream: 3, term: 4, meta: EMPTY_BYTES }),
    ),
  ],
  [
    'snapshot chunk',
    readSnapshotChunk,
    written((out) =>
      writeSnapshotChunk(out, { stream: 1, number: 2, last: true, digest: 3, items: utf8Encode('i') }),
    ),
  ],
  [
    'snapshot summary',
    readSnapshotSummary,
    written((out) =>
      writeSnapshotSummary(out, {
        stream: 1,
        number: 2,
        segments: [{ firstKey: Uint8Array.of(1), bytes: 9, hashLow: 3, hashHigh: 4 }],
      }),
    ),
  ],
  [
    'snapshot summary reply',
    readSnapshotSummaryReply,
    written((out) => writeSnapshotSummaryReply(out, { stream: 1, number: 2, reused: [true, false] })),
  ],
  ['snapshot ack', readSnapshotAck, new Uint8Array(13)],
  ...steps.map(
    (step): Decoder => [
      `move step ${step.step}`,
      (bytes) => readMoveEntry(new Reader(bytes)),
      written((out) => writeMoveEntry(out, step)),
    ],
  ),
  ...outcomes.map(
    (outcome): Decoder => [
      `move answer ${outcome.answer}`,
      (bytes) => readMoveOutcome(new Reader(bytes)),
      written((out) => writeMoveOutcome(out, outcome)),
    ],
  ),
  ...requests.map(
    (question): Decoder => [
      `move question ${question.kind}`,
      decodeCopyRequest,
      encodeCopyRequest({ id: 1, group, question }),
    ],
  ),
  ...replies.map((reply, at): Decoder => [`move reply ${at}`, decodeMoveReply, encodeMoveReply(1, reply)]),
  ...steps
    .slice(0, 1)
    .map(
      (step): Decoder => [
        'move step for another log',
        decodeMoveStepRequest,
        encodeMoveStepRequest({ id: 1, group, step }),
      ],
    ),
  ...stepReplies.map(
    (reply, at): Decoder => [
      `status ${at} of a move step`,
      decodeMoveStepResult,
      encodeMoveStepResult(1, reply),
    ],
  ),
  [
    'key turn',
    (bytes) => readKeyQueueRequest(new Reader(bytes)),
    written((out) => {
      const turn = { request: 1, gid: 2, shard: 3, priority: 4, mode: KeyQueueMode.shared, ageMs: 5 };
      writeKeyQueueRequest(out, { ...turn, key: utf8Encode('k') });
    }),
  ],
  [
    'poll',
    (bytes) => readPoll(new Reader(bytes)),
    written((out) => {
      const filter = { kind: FilterKind.key, key: utf8Encode('k') };
      const positions = [{ shard: 1, epoch: 2, depth: 0, revision: 3 }];
      writePoll(out, { request: 1, gid: 2, mayWait: true, bytesMax: 3, filter, positions });
    }),
  ],
  [
    'turn',
    (bytes) => readLockWaitRequest(new Reader(bytes)),
    written((out) =>
      writeLockWaitRequest(out, { request: 1, gid: 2, shard: 3, waiter: 4, key: utf8Encode('k') }),
    ),
  ],
  [
    'events',
    (bytes) => readPollResult(new Reader(bytes)),
    written((out) => {
      const at = beginEvents(out);
      writeEvent(out, { revision: 2, createVersion: 1, key: utf8Encode('k'), value: utf8Encode('v') });
      endEvents(out, at, 1, 2, false);
    }),
  ],
  [
    'relay frame',
    decodeRelayFrame,
    encodeRelayFrame({ tunnel: 1, sequence: 2, event: RelayEvent.progress, note: 3, message: EMPTY_BYTES }),
  ],
  [
    'relayed caller',
    decodeRelayedCaller,
    encodeRelayedCaller({
      credential: { kind: 'certificate', id: 'web', isTrusted: true },
      address: 'web:1',
    }),
  ],
  [
    'recovery request',
    decodeRecoveryRequest,
    encodeRecoveryRequest({
      id: 1,
      group,
      commands: [{ op: Op.settle, shard: 2, value: new Uint8Array(26) }],
    }),
  ],
  ['recovery reply', decodeRecoveryReply, encodeRecoveryReply(1, { leader: 's1' })],
  [
    'restore command',
    decodeRestoreCommand,
    encodeRestoreCommand({
      step: RestoreStep.load,
      backupId: 'b1',
      position: 2,
      records: [{ key: utf8Encode('k'), version: 4, createVersion: 3, expiresAt: 5, value: utf8Encode('v') }],
    }),
  ],
  [
    'journal request',
    journalRequest.decode,
    journalRequest.encode({ step: JournalStep.read, ranges: [{ shard: 1, from: 2, bytes: 3, checksum: 4 }] }),
  ],
  [
    'pin request',
    pinRequest.decode,
    pinRequest.encode({
      id: '0a'.repeat(10),
      action: { step: PinStep.confirm, prefixes: [utf8Encode('k')], committed: ['0b'.repeat(8)], time: 9 },
    }),
  ],
  [
    'pin reply',
    (bytes) => pinReply.read(new Reader(bytes)),
    written((out) =>
      pinReply.write(out, {
        kind: 'report',
        time: 9,
        shards: [{ shard: 1, depth: 2, epoch: 3, revision: 4, frozenBy: 5 }],
        imports: [{ shard: 6, moveId: 7 }],
        intents: ['0b'.repeat(8)],
        decisions: ['0c'.repeat(8)],
      }),
    ),
  ],
  [
    'backup request',
    (bytes) => readBackupRequest(new Reader(bytes)),
    written((out) => {
      const cursor = utf8Encode('k');
      writeBackupRequest(out, {
        step: BackupStep.page,
        attempt: 1,
        shard: 2,
        revision: 4,
        valuesAbove: 3,
        cursor,
      });
    }),
  ],
  [
    'backup page',
    (bytes) => readBackupPageResult(new Reader(bytes)),
    written((out) => {
      const bytes = utf8Encode('k');
      writeBackupPage(out, {
        records: [{ key: bytes, version: 4, createVersion: 3, expiresAt: 5, value: bytes }],
        systemItems: [{ type: 'intent', id: bytes, revision: 2, payload: bytes }],
      });
      out.bytes16(bytes);
    }),
  ],
  [
    'statement requests',
    decodeStatementRequests,
    encodeStatementRequests([{ kind: 'log', group: { gid: 1, incarnation: 2 }, first: 3, last: 4 }]),
  ],
  [
    'signed statements',
    (bytes) => openBatch(bytes, { verify: () => true }),
    signBatch(
      { publicKey: new Uint8Array(32), sign: () => new Uint8Array(64) },
      { clusterId: 'c', storeId: 's1', incarnation: 'i', run: new Uint8Array(16) },
      [
        {
          kind: 'applied',
          group: { gid: 1, incarnation: 2 },
          raftId: 1,
          term: 2,
          epoch: 3,
          index: 4,
          chain: new Uint8Array(32),
        },
      ],
    ),
  ],
  [
    'restore state',
    decodeRestoreState,
    encodeRestoreState({ phase: RestorePhase.loading, backupId: 'b1', records: 2, isWritten: false }),
  ],
  ...transactionSamples.map(
    (sample): Decoder => [
      `transaction command ${sample.op}`,
      (bytes) => decodeTransactionCommand(sample.op, bytes),
      encodeTransactionCommand(sample),
    ],
  ),
  [
    'sealed page',
    (bytes) => openPage(resealed(bytes), hasher),
    sealPage(
      {
        moveId: 1,
        shard: 2,
        cursor: EMPTY_BYTES,
        view: 3,
        next: EMPTY_BYTES,
        isLast: true,
        items: EMPTY_BYTES,
      },
      hasher,
    ),
  ],
  [
    'sealed delta',
    (bytes) => openDelta(resealed(bytes), hasher),
    sealDelta({ moveId: 1, shard: 2, from: 3, to: 4, items: EMPTY_BYTES }, hasher),
  ],
  [
    'frame',
    (bytes) => openFrame(bytes, hasher, 1 << 20),
    written((out) => {
      beginFrame(out);
      sealFrame(out, FrameKind.ping, hasher);
    }),
  ],
];
