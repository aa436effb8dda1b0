import { DecodeError, Writer } from '@flotilla/base';
import {
  type BatchReply,
  BatchStatus,
  beginFrame,
  FrameKind,
  ReadLevel,
  writeReadHead,
} from '@flotilla/wire';
import type { Link, Pending } from '../connection/link.ts';
import { tuning } from '../options.ts';

export function encodeLeaderProbe(request: number, gid: number): Writer {
  const out = new Writer(64);
  beginFrame(out);
  const level = ReadLevel.linearizable;
  writeReadHead(out, { request, gid, level, maxAgeMs: 0, timeLeftMs: tuning.deadBusy, count: 0 });
  return out;
}

/** An empty batch of linearizable reads. Only the group's leader serves it, and it wakes a quiesced follower. */
export class LeaderProbe implements Pending {
  readonly operations = 0;
  readonly #done: (isLeader: boolean) => void;

  constructor(done: (isLeader: boolean) => void) {
    this.#done = done;
  }

  send(link: Link, gid: number): void {
    const request = link.nextRequest();
    link.request(encodeLeaderProbe(request, gid), FrameKind.read, request, this);
  }

  onReply(reply: BatchReply): void {
    this.#done(reply.status === BatchStatus.results);
  }

  onAdminReply(): void {
    this.#done(false);
    throw new DecodeError('unexpected admin reply to a batch');
  }

  onLost(): void {
    this.#done(false);
  }
}
