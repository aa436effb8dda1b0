import { Lane } from '@flotilla/ports';
import { FrameKind } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { type LabStore, MeshLab, text } from '../../contract/mesh-lab.ts';

const KIB = 1024;

/** Two linked stores; what s1 sends to s2 is held until `open`. */
function stalledPair(): {
  readonly lab: MeshLab;
  readonly s1: LabStore;
  readonly s2: LabStore;
  open(): void;
} {
  const lab = new MeshLab();
  const tuning = { consensusQueueBytes: 100 * KIB, urgentReserveBytes: 10 * KIB, socketBytes: 50 * KIB };
  const s1 = lab.store('s1', { tuning });
  const s2 = lab.store('s2');
  s1.fabric.learn('s2', 's2:7401', 1);
  s1.fabric.want(['s2']);
  lab.until(() => s1.fabric.isUp('s2') && s1.fabric.peers()[0]?.bulkUp === true);
  lab.hub.policy = { route: (from) => (from === 's1' ? Number.POSITIVE_INFINITY : 1) };
  const open = (): void => {
    lab.hub.policy = { route: () => 1 };
    lab.hub.release();
  };
  return { lab, s1, s2, open };
}

const body = new Uint8Array(10 * KIB);

describe('outgoing queues', () => {
  test('a full queue refuses frames and reports its size', () => {
    const { lab, s1, s2, open } = stalledPair();
    let accepted = 0;
    while (s1.fabric.send('s2', Lane.consensus, FrameKind.raft, body, 'normal')) accepted++;
    // 256 KiB of the memory network's system buffer, 50 of the socket, 100 of the queue.
    expect(accepted).toBeGreaterThanOrEqual(39);
    expect(accepted).toBeLessThanOrEqual(41);
    const queued = s1.fabric.queuedBytes('s2', Lane.consensus);
    expect(queued).toBeGreaterThan(140 * KIB);
    expect(queued).toBeLessThan(165 * KIB);
    expect(s1.fabric.traffic.framesDropped).toBe(1);
    // Votes can still use the urgent reserve.
    expect(s1.fabric.send('s2', Lane.consensus, FrameKind.raft, text('vote'), 'urgent')).toBe(true);
    // The bulk lane has its own socket and queue.
    expect(s1.fabric.send('s2', Lane.bulk, FrameKind.snapshotChunk, body, 'normal')).toBe(true);
    open();
    lab.time.advance(100);
    expect(s2.host.frames.length).toBe(accepted + 2);
    expect(s1.fabric.queuedBytes('s2', Lane.consensus)).toBe(0);
    expect(s1.fabric.send('s2', Lane.consensus, FrameKind.raft, body, 'normal')).toBe(true);
  });

  test('urgent frames overtake queued ones, and each priority stays in order', () => {
    const { lab, s1, s2, open } = stalledPair();
    for (let count = 0; count < 32; count++)
      s1.fabric.send('s2', Lane.consensus, FrameKind.raft, body, 'normal');
    const sendText = (what: string, urgency: 'urgent' | 'normal'): boolean =>
      s1.fabric.send('s2', Lane.consensus, FrameKind.raft, text(what), urgency);
    sendText('append 1', 'normal');
    sendText('vote 1', 'urgent');
    sendText('append 2', 'normal');
    sendText('vote 2', 'urgent');
    open();
    lab.time.advance(100);
    const texts = s2.host.frames.map((frame) => frame.text).filter((what) => what.length < 20);
    expect(texts).toEqual(['vote 1', 'vote 2', 'append 1', 'append 2']);
  });

  test('queued frames are discarded when their link closes', () => {
    const { lab, s1, s2, open } = stalledPair();
    for (let count = 0; count < 35; count++)
      s1.fabric.send('s2', Lane.consensus, FrameKind.raft, body, 'normal');
    lab.hub.breakLinks('s1', 's2');
    open();
    lab.until(() => s1.host.heard.length >= 3);
    expect(s1.host.heard).toEqual(['up s2', 'down s2', 'up s2']);
    expect(s1.fabric.queuedBytes('s2', Lane.consensus)).toBe(0);
    lab.time.advance(1000);
    expect(s2.host.frames).toEqual([]);
  });

  test('an idle store without links has only the keepalive timer', () => {
    const lab = new MeshLab();
    const store = lab.store('s1', { seeds: [] });
    lab.time.advance(10_000);
    expect(store.fabric.peers()).toEqual([]);
    expect(lab.time.waiting).toBe(1);
  });
});
