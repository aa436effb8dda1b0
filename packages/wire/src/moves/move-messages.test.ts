import { DecodeError, EMPTY_BYTES, Prng, utf8Encode, Xxh64 } from '@flotilla/base';
import { describe, expect, test } from 'vitest';
import { limits } from '../limits.ts';
import { facts, longestCursor, replies, requests, stepReplies, steps } from '../testing/move-samples.ts';
import {
  CopyRequestKind,
  type Delta,
  decodeCopyRequest,
  decodeMoveReply,
  decodeMoveStepRequest,
  decodeMoveStepResult,
  encodeCopyRequest,
  encodeMoveReply,
  encodeMoveStepRequest,
  encodeMoveStepResult,
  type MoveReply,
  MoveReplyStatus,
  MoveStepStatus,
  openDelta,
  openPage,
  type Page,
  sealDelta,
  sealPage,
} from './move-messages.ts';

const hasher = new Xxh64();
const top = Number.MAX_SAFE_INTEGER;
const group = { gid: 0xffff_fffe, incarnation: top };

const page: Page = {
  moveId: top,
  shard: 0xffff,
  cursor: EMPTY_BYTES,
  view: top,
  next: longestCursor,
  isLast: false,
  items: utf8Encode('items'),
};
const delta: Delta = { moveId: 3, shard: 4, from: 0, to: top, items: utf8Encode('items') };

describe('a sealed page or delta', () => {
  test('round-trips', () => {
    for (const one of [page, { ...page, cursor: longestCursor, next: EMPTY_BYTES, isLast: true }]) {
      expect(openPage(sealPage(one, hasher), hasher)).toEqual(one);
    }
    for (const one of [delta, { ...delta, items: EMPTY_BYTES }]) {
      expect(openDelta(sealDelta(one, hasher), hasher)).toEqual(one);
    }
  });

  test('fails its checksum if any byte is changed, removed or added', () => {
    const chunks = [
      { sealed: sealPage({ ...page, next: utf8Encode('b') }, hasher), open: openPage },
      { sealed: sealDelta(delta, hasher), open: openDelta },
    ];
    for (const { sealed, open } of chunks) {
      for (let at = 0; at < sealed.length; at++) {
        for (const flip of [1, 0x80, 0xff]) {
          const corrupt = sealed.slice();
          corrupt[at] = (corrupt[at] as number) ^ flip;
          expect(open(corrupt, hasher)).toBeUndefined();
        }
        expect(open(sealed.subarray(0, at), hasher)).toBeUndefined();
      }
      expect(open(new Uint8Array([...sealed, 0]), hasher)).toBeUndefined();
    }
  });

  test('is a decode error when opened as the other kind', () => {
    expect(() => openPage(sealDelta(delta, hasher), hasher)).toThrow(DecodeError);
    expect(() => openDelta(sealPage(page, hasher), hasher)).toThrow(DecodeError);
  });

  test('holds items up to the size limit', () => {
    const fits = new Uint8Array(limits.importBytes);
    const tooMany = new Uint8Array(limits.importBytes + 1);
    expect(openPage(sealPage({ ...page, items: fits }, hasher), hasher)?.items.length).toBe(fits.length);
    expect(openDelta(sealDelta({ ...delta, items: fits }, hasher), hasher)?.items.length).toBe(fits.length);
    expect(() => openPage(sealPage({ ...page, items: tooMany }, hasher), hasher)).toThrow(DecodeError);
    expect(() => openDelta(sealDelta({ ...delta, items: tooMany }, hasher), hasher)).toThrow(DecodeError);
  });

  test('holds cursors up to the length limit', () => {
    const long = new Uint8Array(longestCursor.length + 1);
    expect(() => openPage(sealPage({ ...page, cursor: long }, hasher), hasher)).toThrow(DecodeError);
    expect(() => openPage(sealPage({ ...page, next: long }, hasher), hasher)).toThrow(DecodeError);
  });
});

describe('move messages', () => {
  test('every copy request round-trips', () => {
    expect(new Set(requests.map((question) => question.kind))).toEqual(
      new Set(Object.values(CopyRequestKind)),
    );
    for (const question of requests) {
      const request = { id: top, group, question };
      expect(decodeCopyRequest(encodeCopyRequest(request))).toEqual(request);
    }
  });

  test('every copy reply round-trips', () => {
    expect(new Set(replies.map((reply) => reply.verdict))).toEqual(new Set(Object.values(MoveReplyStatus)));
    for (const reply of replies) {
      expect(decodeMoveReply(encodeMoveReply(top, reply))).toEqual({ id: top, reply });
    }
  });

  test('every step request and reply round-trips', () => {
    for (const step of steps) {
      const request = { id: 7, group, step };
      expect(decodeMoveStepRequest(encodeMoveStepRequest(request))).toEqual(request);
    }
    expect(new Set(stepReplies.map((reply) => reply.status))).toEqual(new Set(Object.values(MoveStepStatus)));
    for (const reply of stepReplies) {
      expect(decodeMoveStepResult(encodeMoveStepResult(0, reply))).toEqual({ id: 0, reply });
    }
  });

  test('truncated, extended and unknown messages are rejected', () => {
    const messages: readonly (readonly [(bytes: Uint8Array) => unknown, Uint8Array, number])[] = [
      ...requests.map(
        (question) => [decodeCopyRequest, encodeCopyRequest({ id: 1, group, question }), 20] as const,
      ),
      ...replies.map((reply) => [decodeMoveReply, encodeMoveReply(1, reply), 8] as const),
      ...steps.map(
        (step) => [decodeMoveStepRequest, encodeMoveStepRequest({ id: 1, group, step }), 20] as const,
      ),
      ...stepReplies.map((reply) => [decodeMoveStepResult, encodeMoveStepResult(1, reply), 8] as const),
    ];
    for (const [decode, bytes, kindAt] of messages) {
      for (let length = 0; length < bytes.length; length++)
        expect(() => decode(bytes.subarray(0, length))).toThrow(DecodeError);
      expect(() => decode(new Uint8Array([...bytes, 0]))).toThrow(/1 bytes too many/);
      for (const unknown of [0, 99]) {
        const other = bytes.slice();
        other[kindAt] = unknown;
        expect(() => decode(other)).toThrow(DecodeError);
      }
    }
  });

  test('pages and deltas are accepted up to the size limit', () => {
    const carried = (length: number): readonly MoveReply[] => [
      { verdict: MoveReplyStatus.page, openBytes: 0, totalBytes: 0, page: new Uint8Array(length) },
      { verdict: MoveReplyStatus.changes, openBytes: 0, frozen: facts, delta: new Uint8Array(length) },
    ];
    for (const reply of carried(limits.importBytes)) {
      const bytes = encodeMoveReply(1, reply);
      expect(decodeMoveReply(bytes).reply.verdict).toBe(reply.verdict);
      expect(bytes.length).toBeLessThan(limits.peerFrameBytes);
    }
    for (const reply of carried(limits.importBytes + 1))
      expect(() => decodeMoveReply(encodeMoveReply(1, reply))).toThrow(DecodeError);
  });

  test('a decoded cursor does not share memory with its frame', () => {
    const random = new Prng(5);
    const cursor = Uint8Array.from({ length: 20 }, () => random.below(256));
    const bytes = encodeCopyRequest({
      id: 1,
      group,
      question: { kind: CopyRequestKind.page, moveId: 1, shard: 2, cursor, minView: 3, bytesMax: 4 },
    });
    const { question } = decodeCopyRequest(bytes);
    bytes.fill(0);
    expect(question).toMatchObject({ cursor });
  });

  test('an overlong leader id is rejected', () => {
    const reply = { status: MoveStepStatus.notLeader, leader: 's'.repeat(65) };
    expect(() => decodeMoveStepResult(encodeMoveStepResult(1, reply))).toThrow(DecodeError);
  });
});
