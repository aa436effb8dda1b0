import { Xxh64 } from '@flotilla/base';
import { Lane, type Network, type Socket, type SocketHandler } from '@flotilla/ports';
import { FrameKind, limits, openFrame, readHello } from '@flotilla/wire';
import { describe, expect, test, vi } from 'vitest';
import { type LabStore, MeshLab, text } from '../../contract/mesh-lab.ts';
import { PeerMesh } from './peer-mesh.ts';

/** Every store has both lanes to every store that it wants. */
function meshed(stores: readonly LabStore[]): boolean {
  return stores.every((store) =>
    store.fabric.peers().every((peer) => !peer.wanted || (peer.consensusUp && peer.bulkUp)),
  );
}

function pairOf(lab: MeshLab): readonly [LabStore, LabStore] {
  const stores = lab.cluster('s1', 's2') as readonly [LabStore, LabStore];
  lab.until(() => meshed(stores));
  return stores;
}

/** Terminates a socket whose hello requests the bulk lane. */
function withoutBulk(handler: SocketHandler, socket: Socket): SocketHandler {
  return {
    onOpen: () => handler.onOpen(),
    onClose: (reason) => handler.onClose(reason),
    onMessage: (bytes) => {
      const { kind, body } = openFrame(bytes, new Xxh64(), limits.peerFrameBytes);
      if (kind === FrameKind.hello && readHello(body).lane === Lane.bulk) socket.terminate();
      else handler.onMessage(bytes);
    },
  };
}

const downs = (store: LabStore): readonly string[] =>
  store.host.heard.filter((event) => event.startsWith('down'));

describe('links', () => {
  test('stores that dial each other at the same time end with one socket for each pair and lane', () => {
    for (let seed = 1; seed <= 40; seed++) {
      const lab = new MeshLab(seed);
      const delays = lab.random.fork('delays');
      lab.hub.policy = { route: () => delays.below(20) };
      const stores = lab.cluster('s1', 's2', 's3');
      lab.until(() => meshed(stores), 5000);
      lab.time.advance(3000);
      expect(meshed(stores)).toBe(true);
      expect(lab.hub.connections).toBe(6);
      // A late hello must not replace a link that is up already.
      for (const store of stores) expect(downs(store)).toEqual([]);
    }
  });

  test('frames arrive on their lane with their kind and bytes', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    expect(s1.fabric.send('s2', Lane.consensus, FrameKind.raft, text('votes'), 'urgent')).toBe(true);
    expect(s2.fabric.send('s1', Lane.bulk, FrameKind.snapshotChunk, text('pages'), 'normal')).toBe(true);
    lab.time.advance(5);
    expect(s2.host.frames).toEqual([
      { from: 's1', lane: Lane.consensus, kind: FrameKind.raft, text: 'votes' },
    ]);
    expect(s1.host.frames).toEqual([
      { from: 's2', lane: Lane.bulk, kind: FrameKind.snapshotChunk, text: 'pages' },
    ]);
  });

  test('the sender may change its bytes after send', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    const body = text('before');
    s1.fabric.send('s2', Lane.consensus, FrameKind.raft, body, 'normal');
    body.fill(0);
    lab.time.advance(5);
    expect(s2.host.frames[0]?.text).toBe('before');
  });

  test('send returns false for a store without a link', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    expect(s1.fabric.send('s2', Lane.consensus, FrameKind.raft, text('x'), 'normal')).toBe(false);
    expect(s1.fabric.queuedBytes('s2', Lane.consensus)).toBe(0);
  });

  test('a frame as large as the limit passes', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    const body = new Uint8Array(limits.peerFrameBytes).fill(0x61);
    expect(s1.fabric.send('s2', Lane.bulk, FrameKind.snapshotChunk, body, 'normal')).toBe(true);
    lab.time.advance(5);
    expect(s2.host.frames[0]?.text.length).toBe(limits.peerFrameBytes);
    expect(() => s1.fabric.send('s2', Lane.bulk, 32, new Uint8Array(body.length + 1), 'normal')).toThrow(
      /fit/,
    );
  });

  test('a link that only one side wants is accepted, and closes when no longer wanted', () => {
    const lab = new MeshLab();
    const s2 = lab.store('s2');
    const s1 = lab.store('s1');
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2', 's1']);
    lab.until(() => s2.fabric.isUp('s1'));
    lab.time.advance(30_000);
    expect([s1.host.heard, s2.host.heard]).toEqual([['up s2'], ['up s1']]);
    s1.fabric.want([]);
    lab.time.advance(30_000);
    expect(s2.host.heard).toEqual(['up s1', 'down s1']);
    expect(lab.hub.connections).toBe(0);
  });

  test("the host receives a peer's incarnation, address and formats", () => {
    const lab = new MeshLab();
    const [s1] = pairOf(lab);
    expect(s1.host.up.get('s2')).toEqual({
      storeId: 's2',
      incarnation: 's2-life-1',
      address: 's2:7401',
      formats: [1, 1],
    });
  });
});

describe('outages', () => {
  test('a store that restarts is linked again within a few round trips', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(5000);
    s2.kill();
    lab.time.advance(100);
    expect(s1.host.heard).toEqual(['up s2', 'down s2']);
    const again = lab.store('s2', { addressBook: s2.book });
    again.fabric.want(['s1']);
    expect(lab.until(() => s1.fabric.isUp('s2') && again.fabric.isUp('s1'), 5000)).toBeLessThan(50);
  });

  test('a stable link is redialled immediately when it drops', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(5000);
    lab.hub.breakLinks('s1', 's2');
    lab.time.advance(1);
    // The loss of the bulk lane is reported separately, because its streams have lost frames.
    expect([s1.host.bulkDowns, s2.host.bulkDowns]).toEqual([['s2'], ['s1']]);
    expect(lab.until(() => downs(s1).length > 0 && meshed([s1, s2]))).toBeLessThan(20);
  });

  test('an unreachable store is redialled with a backoff of at most two seconds', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(5000);
    s2.kill();
    const dialsBefore = s1.fabric.traffic.dials;
    lab.time.advance(60_000);
    // Two lanes and no seeds; without back-off it would be thousands.
    const dials = s1.fabric.traffic.dials - dialsBefore;
    expect(dials).toBeGreaterThan(2 * 8);
    expect(dials).toBeLessThan(2 * 70);
    expect(s1.events('peer-unreachable').length).toBeGreaterThan(0);
  });

  test('a dial failure of the bulk lane alone is logged once per outage', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    const logged = (): number =>
      s1.log.filter(({ level, event, fields }) => {
        return level === 'info' && event === 'peer-unreachable' && fields.lane === 'bulk';
      }).length;
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    for (const outage of [1, 2]) {
      // While the whole store is down, only the consensus lane is logged.
      lab.time.advance(10_000);
      expect(logged()).toBe(outage - 1);
      const s2 = lab.store('s2');
      const acceptSpy = vi.spyOn(s2.fabric, 'acceptPeer');
      acceptSpy.mockImplementation((socket) => {
        const handler = PeerMesh.prototype.acceptPeer.call(s2.fabric, socket);
        return handler && withoutBulk(handler, socket);
      });
      lab.time.advance(30_000);
      expect(s1.fabric.peers()).toMatchObject([{ consensusUp: true, bulkUp: false }]);
      expect(logged()).toBe(outage);
      acceptSpy.mockRestore();
      lab.until(() => meshed([s1]));
      lab.time.advance(2000);
      s2.kill();
    }
  });

  test('jitter spreads the dials of a hundred stores to the same peer', () => {
    const lab = new MeshLab();
    const times: number[] = [];
    for (let number = 0; number < 100; number++) {
      const store = lab.store(`t${number}`);
      store.fabric.learn('s1', 's1:7401', 1);
      store.fabric.want(['s1']);
    }
    lab.time.advance(20_000);
    lab.hub.policy = {
      route: (_, to) => {
        if (to === 's1:7401') times.push(lab.time.monoMs());
        return 1;
      },
    };
    lab.time.advance(2000);
    const perMs = new Map<number, number>();
    for (const at of times) perMs.set(Math.floor(at), (perMs.get(Math.floor(at)) ?? 0) + 1);
    expect(times.length).toBeGreaterThan(200);
    expect(Math.max(...perMs.values())).toBeLessThan(12);
  });

  test('a half-open link is detected after 15 seconds without data', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(5000);
    s2.kill({ silently: true });
    const took = lab.until(() => downs(s1).length > 0);
    expect(took).toBeGreaterThan(14_000);
    expect(took).toBeLessThan(17_000);
    expect(s1.events('peer-down')[0]?.reason).toMatch(/silent/);
  });

  /** s1 has dialled s2, which is sending a frame that takes a minute and delays all pings. */
  function trickling(lab: MeshLab, flowMs: number): readonly [LabStore, LabStore] {
    const inner = lab.hub.network('dialler');
    const receivedBytes = { get: () => Math.min(lab.time.monoMs(), flowMs) };
    const network: Network = {
      dial: (...args) => Object.defineProperties(inner.dial(...args), { receivedBytes }),
      listen: (...args) => inner.listen(...args),
    };
    const s1 = lab.store('s1', { network });
    const s2 = lab.store('s2');
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.until(() => meshed([s1]));
    lab.hub.policy = { route: (_from, _to, bytes) => (bytes > 10_000 ? 60_000 : 1) };
    s2.fabric.send('s1', Lane.consensus, FrameKind.raft, text('ab'.repeat(10_000)), 'normal');
    return [s1, s2];
  }

  test('a link stays up during a one-minute frame while bytes keep arriving', () => {
    const lab = new MeshLab();
    const [s1, s2] = trickling(lab, 60_000);
    lab.time.advance(61_000);
    expect([downs(s1), downs(s2)]).toEqual([[], []]);
    expect(s1.host.frames).toHaveLength(1);
  });

  test('the keepalive timeout runs from the moment a partial frame stalls', () => {
    const lab = new MeshLab();
    const [s1] = trickling(lab, 20_000);
    expect(lab.until(() => downs(s1).length > 0)).toBeCloseTo(35_000, -3);
  });

  test('a link in the middle of a slow frame passes the probe that a copy of its store causes', () => {
    const lab = new MeshLab();
    const [s1, s2] = trickling(lab, 60_000);
    lab.time.advance(2500);
    lab.store('s2', { address: 'copy:1', addressBook: s2.book }, 'copy').fabric.want(['s1']);
    lab.time.advance(5000);
    expect(s1.events('peer-refused')[0]).toMatchObject({ code: 'second-run' });
    expect(downs(s1)).toEqual([]);
  });

  test('a store reconnects after a power loss without waiting for the keepalive timeout', () => {
    for (const [victim, survivor] of [
      ['s1', 's2'],
      ['s2', 's1'],
    ] as const) {
      const lab = new MeshLab();
      const stores = pairOf(lab);
      lab.time.advance(5000);
      const old = stores.find((store) => store.fabric.addressOf(victim) === store.address) as LabStore;
      const other = stores.find((store) => store !== old) as LabStore;
      old.kill({ silently: true });
      const again = lab.store(victim, { addressBook: old.book });
      again.fabric.want([survivor]);
      const took = lab.until(
        () => again.fabric.isUp(survivor) && other.fabric.isUp(victim) && meshed([other, again]),
      );
      expect(took).toBeLessThan(1500);
    }
  });

  test('a one-way partition closes the link on both sides, and both reconnect when it heals', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(3000);
    lab.hub.policy = { route: (from) => (from === 's1' ? Number.POSITIVE_INFINITY : 1) };
    lab.until(() => downs(s1).length > 0 && downs(s2).length > 0, 40_000);
    lab.hub.policy = { route: () => 1 };
    lab.hub.release();
    expect(lab.until(() => meshed([s1, s2]))).toBeLessThan(4000);
    lab.time.advance(20_000);
    expect(meshed([s1, s2])).toBe(true);
    expect(lab.hub.connections).toBe(2);
  });

  test('a local stall does not time out peers', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    lab.time.advance(3000);
    // s3 stalls for 20 s; its timers then fire before it reads any data.
    let stallMs = 0;
    const clock = { monoMs: () => lab.time.monoMs() + stallMs, wallMs: () => lab.time.wallMs() + stallMs };
    const stalled = lab.store('s3', { clock });
    stalled.fabric.learn('s1', 's1:7401', 5);
    stalled.fabric.want(['s1']);
    lab.until(() => stalled.fabric.isUp('s1'));
    lab.time.advance(1500);
    stallMs = 20_000;
    lab.time.advance(3000);
    expect(downs(stalled)).toEqual([]);
    expect(downs(s2)).toEqual([]);
    expect(s1.host.heard).toContain('up s3');
  });

  test('stall compensation does not move receive times into the future', () => {
    const lab = new MeshLab();
    let stallMs = 0;
    const clock = { monoMs: () => lab.time.monoMs() + stallMs, wallMs: () => lab.time.wallMs() + stallMs };
    const s1 = lab.store('s1', { clock });
    lab.store('s2');
    lab.time.advance(100);
    // The link comes up after the stall and before the delayed keepalive tick.
    stallMs = 20_000;
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.until(() => s1.fabric.isUp('s2'));
    lab.time.advance(1000 - lab.time.monoMs());
    expect(s1.fabric.peers()).toMatchObject([{ silentMs: 0, unansweredMs: 0 }]);
  });

  test('stopping the mesh closes its links without notifying its host', () => {
    const lab = new MeshLab();
    const [s1, s2] = pairOf(lab);
    s1.fabric.stop();
    lab.time.advance(5);
    expect(downs(s1)).toEqual([]);
    expect(downs(s2)).toEqual(['down s1']);
    expect(s1.fabric.send('s2', Lane.consensus, FrameKind.raft, text('x'), 'normal')).toBe(false);
    lab.time.advance(60_000);
    expect(lab.hub.connections).toBe(0);
  });
});
