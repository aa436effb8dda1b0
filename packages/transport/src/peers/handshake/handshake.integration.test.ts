import { VirtualTime, Writer, Xxh64 } from '@flotilla/base';
import { Lane, type Network, type SocketHandler } from '@flotilla/ports';
import {
  type AddressEntry,
  beginFrame,
  FRAME_HEADER_BYTES,
  FrameKind,
  type Hello,
  openFrame,
  protocol,
  Role,
  readHello,
  readRefusal,
  sealFrame,
  writeHello,
} from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { type LabStore, MeshLab } from '../../../contract/mesh-lab.ts';
import type { PeerMeshOptions } from '../options.ts';

/** A scripted peer that sends raw frames to a store. */
class RawPeer implements SocketHandler {
  readonly lab: MeshLab;
  readonly events: string[] = [];
  readonly #socket;
  readonly #hasher = new Xxh64();
  open = false;

  constructor(lab: MeshLab, address: string, path: '/peer' | '/client' = '/peer') {
    this.lab = lab;
    this.#socket = lab.hub.network(`stranger${lab.random.u32()}`).dial(address, path, this);
    lab.until(() => this.open);
  }

  onOpen(): void {
    this.open = true;
  }

  onMessage(bytes: Uint8Array): void {
    const { kind, body } = openFrame(bytes, this.#hasher, 1 << 24);
    if (kind === FrameKind.refusal) {
      const { code, message } = readRefusal(body);
      this.events.push(`refusal ${code}${message}`);
    } else if (kind === FrameKind.welcome) this.events.push(`welcome ${readHello(body).storeId}`);
    else this.events.push(`frame ${kind}`);
  }

  onClose(): void {
    this.events.push('close');
  }

  raw(bytes: Uint8Array): this {
    this.#socket.send(bytes);
    return this;
  }

  frame(kind: number, write: (out: Writer) => void): this {
    return this.raw(frameOf(kind, write));
  }

  hello(changes: Partial<Hello> = {}): this {
    return this.frame(FrameKind.hello, (out) => writeHello(out, { ...goodHello, ...changes }));
  }

  after(ms: number): readonly string[] {
    this.lab.time.advance(ms);
    return this.events.splice(0);
  }
}

function frameOf(kind: number, write: (out: Writer) => void): Uint8Array {
  const out = new Writer();
  beginFrame(out);
  write(out);
  return sealFrame(out, kind, new Xxh64());
}

const goodHello: Hello = {
  role: Role.peer,
  protocolMin: protocol.min,
  protocolMax: protocol.max,
  formatMin: 1,
  formatMax: 1,
  clusterId: 'c1',
  storeId: 's9',
  incarnation: 's9-life-1',
  run: 9,
  address: 's9:7401',
  lane: Lane.consensus,
  meantFor: 's1',
  addressBook: [{ storeId: 's9', incarnation: 's9-life-1', address: 's9:7401', version: 1 }],
};

function labWithStore(): { readonly lab: MeshLab; readonly store: LabStore } {
  const lab = new MeshLab();
  const store = lab.store('s1');
  lab.time.advance(1);
  return { lab, store };
}

/** One of several processes that run as s3. It exits when it is detected as a duplicate. */
class DuplicateStore {
  readonly store: LabStore;
  exitReason: string | undefined;

  constructor(
    lab: MeshLab,
    machine: string,
    addressBook: readonly AddressEntry[],
    changes: Partial<PeerMeshOptions> = {},
  ) {
    const onTwin = (reason: string): void => {
      this.exitReason = reason;
      this.store.kill();
    };
    this.store = lab.store('s3', { address: `${machine}:1`, addressBook, onTwin, ...changes }, machine);
    this.store.fabric.want(['s1', 's2']);
  }
}

const uninitializedS3 = { clusterId: '', identity: { storeId: 's3', incarnation: 's3-life-2' } };

describe('the handshake of an accepted socket', () => {
  test('responds to a valid hello with a welcome and a ping', () => {
    const { lab, store } = labWithStore();
    expect(new RawPeer(lab, store.address).hello().after(5)).toEqual([
      'welcome s1',
      `frame ${FrameKind.ping}`,
    ]);
    expect(store.host.heard).toEqual(['up s9']);
    expect(store.fabric.knownStores()).toEqual(['s9']);
  });

  test.each([
    [{ formatMin: 6, formatMax: 6 }, false, 'refusal wrong-format'],
    [{ formatMin: 6, formatMax: 7 }, true, 'refusal wrong-format'],
    [{ formatMin: 7, formatMax: 7 }, true, 'welcome s1'],
    [{ formatMin: 1, formatMax: 7 }, false, 'welcome s1'],
  ])('answers %j, if a migration is %s, with %s', (formats, isMigrating, answer) => {
    const lab = new MeshLab();
    const store = lab.store('s1', { formats: [7, 7], isMigrating: () => isMigrating });
    lab.time.advance(1);
    expect(new RawPeer(lab, store.address).hello(formats).after(5)[0]).toBe(answer);
  });

  const refusals: readonly (readonly [string, Partial<Hello>, string])[] = [
    ['a client', { role: Role.client }, 'wrong-role'],
    ['a later protocol', { protocolMin: 5, protocolMax: 6 }, 'wrong-protocol'],
    ['a later format', { formatMin: 2, formatMax: 2 }, 'wrong-format'],
    ['another cluster', { clusterId: 'c2' }, 'wrong-cluster'],
    ['no store id', { storeId: '' }, 'bad-store-id'],
    ['a store id with invalid characters', { storeId: 's/9' }, 'bad-store-id'],
    ['no incarnation', { incarnation: '' }, 'bad-store-id'],
    ['no address of its own', { addressBook: [] }, 'bad-store-id'],
    ['a lane that does not exist', { lane: 7 }, 'wrong-lane'],
    ['a copy of this store', { storeId: 's1', incarnation: 's1-life-1' }, 'second-run'],
    ['another store with this id', { storeId: 's1', incarnation: 'x' }, 'store-id-twice'],
  ];
  for (const [who, changes, code] of refusals) {
    test(`${who} is refused as ${code}, with details only in the log`, () => {
      const { lab, store } = labWithStore();
      expect(new RawPeer(lab, store.address).hello(changes).after(5)).toEqual([`refusal ${code}`, 'close']);
      expect(store.host.heard).toEqual([]);
      expect(store.fabric.traffic.refusals).toBe(1);
      expect(store.events('peer-refused')[0]).toMatchObject({
        code,
        message: expect.stringMatching(/.{20}/),
      });
    });
  }

  test('ignores the address book of a store from another cluster', () => {
    const { lab, store } = labWithStore();
    new RawPeer(lab, store.address).hello({ clusterId: 'c2' }).after(5);
    expect(store.fabric.knownStores()).toEqual([]);
  });

  test('forged addresses are corrected regardless of their versions', () => {
    const nowSeconds = Math.floor(new VirtualTime().wallMs() / 1000);
    for (const version of [nowSeconds, nowSeconds + 2 ** 32, 2 ** 52]) {
      const lab = new MeshLab();
      const stores = lab.cluster('s1', 's2', 's3');
      const addressBook = ['s1', 's2', 's3', 's9'].map((storeId) => ({
        storeId,
        version,
        incarnation: 'forged',
        address: 'nowhere:1',
      }));
      for (const { address } of stores)
        new RawPeer(lab, address).hello({ clusterId: '', addressBook }).after(5);
      lab.time.advance(5000);
      for (const { fabric } of stores) {
        expect(['s1', 's2', 's3'].map((storeId) => fabric.addressOf(storeId))).toEqual([
          's1:7401',
          's2:7401',
          's3:7401',
        ]);
      }
    }
  });

  test('an uninitialized store accepts, and is accepted by, any cluster', () => {
    const { lab, store } = labWithStore();
    expect(new RawPeer(lab, store.address).hello({ clusterId: '' }).after(5)[0]).toBe('welcome s1');
    const uninitialized = lab.store('s2', { clusterId: '' });
    expect(new RawPeer(lab, uninitialized.address).hello({ clusterId: 'c7' }).after(5)[0]).toBe('welcome s2');
  });

  test('a store that joins a cluster closes its links to other clusters', () => {
    const lab = new MeshLab();
    const uninitialized = lab.store('s2', { clusterId: '' });
    const rawPeer = new RawPeer(lab, uninitialized.address).hello({ clusterId: 'c7', meantFor: 's2' });
    lab.until(() => uninitialized.fabric.isUp('s9'));
    expect(uninitialized.fabric.clusterOf('s9')).toBe('c7');
    uninitialized.fabric.setClusterId('c1');
    expect(rawPeer.after(5)).toContain('close');
    expect(uninitialized.host.heard).toEqual(['up s9', 'down s9']);
    expect(() => uninitialized.fabric.setClusterId('c2')).toThrow(/never changes/);
  });

  test('two linked stores that join different clusters deliver no further frames', () => {
    const lab = new MeshLab();
    const b1 = lab.store('b1', { clusterId: '' });
    const b2 = lab.store('b2', { clusterId: '', seeds: [b1.address] });
    b2.fabric.want(['b1']);
    lab.time.advance(500);
    b1.fabric.setClusterId('c1');
    b2.fabric.setClusterId('c2');
    expect(b1.fabric.send('b2', Lane.consensus, FrameKind.config, Uint8Array.of(1), 'urgent')).toBe(true);
    lab.time.advance(5);
    expect([b2.host.heard, b2.host.frames]).toEqual([['up b1', 'down b1'], []]);
  });

  test('disconnects from a peer that later bootstraps another cluster', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    const s2 = lab.store('s2', { clusterId: '' });
    s2.fabric.learn('s1', 's1:7401', 1);
    s2.fabric.want(['s1']);
    lab.until(() => s1.fabric.isUp('s2'));
    s2.fabric.setClusterId('c2');
    lab.until(() => !s1.fabric.isUp('s2'));
    lab.time.advance(10_000);
    expect(s1.fabric.isUp('s2')).toBe(false);
    expect(s1.events('peer-refused')[0]).toMatchObject({ code: 'wrong-cluster' });
  });

  test('closes a connection that is idle for 3 seconds or does not start with a hello', () => {
    const { lab, store } = labWithStore();
    const silent = new RawPeer(lab, store.address);
    expect(silent.after(2990)).toEqual([]);
    expect(silent.after(20)).toEqual(['close']);
    for (const kind of [FrameKind.raft, FrameKind.ping, FrameKind.welcome, FrameKind.refusal]) {
      expect(new RawPeer(lab, store.address).frame(kind, () => {}).after(5)).toEqual(['close']);
    }
  });

  test('garbage, corrupt and truncated frames close only their socket and are counted', () => {
    const { lab, store } = labWithStore();
    const good = new RawPeer(lab, store.address).hello();
    good.after(5);
    const intact = frameOf(FrameKind.hello, (out) => writeHello(out, goodHello));
    const corrupt = intact.slice();
    corrupt[20] = (corrupt[20] as number) ^ 1;
    const shortBody = frameOf(FrameKind.hello, (out) => out.u8(Role.peer));
    const random = lab.random.fork('garbage');
    const noise = Uint8Array.from({ length: 100 }, () => random.below(256));
    const bad = [new Uint8Array(0), Uint8Array.of(1), corrupt, intact.subarray(0, 40), shortBody, noise];
    for (const bytes of bad) expect(new RawPeer(lab, store.address).raw(bytes).after(5)).toEqual(['close']);
    expect(store.fabric.traffic.framesBad).toBe(bad.length);
    expect(store.fabric.isUp('s9')).toBe(true);
    // The same applies to an established link, where a reset in mid-frame has this effect.
    expect(good.raw(noise).after(5)).toContain('close');
    expect(store.events('peer-down')[0]).toMatchObject({ reason: expect.stringContaining('bad frame') });
  });

  test('a frame whose body the host cannot read closes the socket too', () => {
    const { lab, store } = labWithStore();
    const rawPeer = new RawPeer(lab, store.address).hello();
    rawPeer.after(5);
    expect(rawPeer.frame(FrameKind.pong, (out) => out.u8(1)).after(5)).toContain('close');
  });

  test('refuses a hello whose store id differs from the certificate', () => {
    const { store } = labWithStore();
    const greet = (provenStoreId: string): string => {
      const sent: string[] = [];
      const handler = store.fabric.acceptPeer({
        provenStoreId,
        remoteAddress: 'somewhere:1',
        bufferedBytes: 0,
        send: (bytes) => {
          const { kind, body } = openFrame(bytes, new Xxh64(), 1 << 24);
          sent.push(kind === FrameKind.refusal ? readRefusal(body).code : `frame ${kind}`);
        },
        close: () => {},
        terminate: () => {},
        vouch: () => {},
      });
      handler?.onMessage(frameOf(FrameKind.hello, (out) => writeHello(out, goodHello)));
      return sent[0] ?? 'silence';
    };
    expect(greet('s3')).toBe('wrong-certificate');
    expect(store.fabric.knownStores()).toEqual([]);
    expect(greet('s9')).toBe(`frame ${FrameKind.welcome}`);
  });

  test('flushes a 1 KiB frame before the end of the turn', () => {
    const { store } = labWithStore();
    const seen: (number | 'flush')[] = [];
    const handler = store.fabric.acceptPeer({
      remoteAddress: '127.0.0.1:1',
      bufferedBytes: 0,
      send: (bytes) => seen.push(bytes.length),
      flush: () => seen.push('flush'),
      close: () => {},
      terminate: () => {},
      vouch: () => {},
    });
    handler?.onMessage(frameOf(FrameKind.hello, (out) => writeHello(out, goodHello)));
    seen.length = 0;
    for (const bytes of [1_023, 1_024]) {
      const body = new Uint8Array(bytes - FRAME_HEADER_BYTES);
      store.fabric.send('s9', Lane.consensus, FrameKind.raft, body, 'normal');
    }
    expect(seen).toEqual([1_023, 1_024, 'flush']);
  });

  test('evicts the oldest of more than 256 unauthenticated connections', () => {
    const { lab, store } = labWithStore();
    const rawPeers = Array.from({ length: 257 }, () => new RawPeer(lab, store.address));
    const gone = rawPeers.filter((rawPeer) => rawPeer.after(5).includes('close'));
    expect(gone).toEqual([rawPeers[0]]);
  });

  test('a second hello from the same store replaces its first link', () => {
    const { lab, store } = labWithStore();
    const first = new RawPeer(lab, store.address).hello();
    first.after(5);
    const second = new RawPeer(lab, store.address).hello();
    expect(second.after(5)[0]).toBe('welcome s1');
    expect(first.after(0)).toContain('close');
    expect(store.host.heard).toEqual(['up s9', 'down s9', 'up s9']);
  });

  test('admits another incarnation only after the old one stops responding', () => {
    const { lab, store } = labWithStore();
    const old = new RawPeer(lab, store.address).hello();
    old.after(5);
    const sendPong = (): void => {
      old.frame(FrameKind.pong, (out) => {
        out.f64(0);
        out.f64(0);
      });
    };
    // While the old incarnation responds, every attempt is refused.
    for (let round = 0; round < 5; round++) {
      const other = new RawPeer(lab, store.address).hello({ incarnation: 'life-2' });
      expect(other.after(5)).toEqual(['refusal incarnation-busy', 'close']);
      sendPong();
      lab.time.advance(400);
      sendPong();
      lab.time.advance(400);
    }
    expect(store.events('peer-refused')[0]).toMatchObject({ message: expect.stringContaining('same id') });
    expect(store.fabric.isUp('s9')).toBe(true);
    // The old incarnation stops responding, and its probe times out after a second.
    const other = new RawPeer(lab, store.address).hello({ incarnation: 'life-2' });
    expect(other.after(1100)).toEqual(['refusal incarnation-busy', 'close']);
    expect(store.fabric.isUp('s9')).toBe(false);
    expect(new RawPeer(lab, store.address).hello({ incarnation: 'life-2' }).after(5)[0]).toBe('welcome s1');
    expect(store.host.up.get('s9')?.incarnation).toBe('life-2');
  });

  test('a copy of a live store is refused and stops after 15 seconds', () => {
    const lab = new MeshLab();
    const [s1, s2, s3] = lab.cluster('s1', 's2', 's3') as [LabStore, LabStore, LabStore];
    lab.time.advance(5000);
    const copy = new DuplicateStore(lab, 'elsewhere', s3.book);
    lab.time.advance(14_900);
    expect(copy.exitReason).toBeUndefined();
    expect(s1.events('peer-refused')[0]).toMatchObject({ code: 'second-run' });
    lab.time.advance(5000);
    expect(copy.exitReason).toMatch(/^another process runs as store s3 /);
    expect(copy.store.host.heard).toEqual([]);
    for (const store of [s1, s2])
      expect(store.host.heard.filter((what) => /s3/.test(what))).toEqual(['up s3']);
  });

  test.each(['s1', 's3'])(
    'an uninitialized store with the id of a live store stops after 15 seconds, with %s as its seed',
    (seed) => {
      const lab = new MeshLab();
      const [s1] = lab.cluster('s1', 's2', 's3') as [LabStore];
      lab.time.advance(5000);
      const duplicate = new DuplicateStore(lab, 'elsewhere', [], {
        ...uninitializedS3,
        seeds: [`${seed}:7401`],
      });
      lab.time.advance(14_900);
      expect(duplicate.exitReason).toBeUndefined();
      lab.time.advance(5000);
      expect(duplicate.exitReason).toMatch(/^another store runs under the id s3: /);
      expect(s1.host.heard.filter((what) => /s3/.test(what))).toEqual(['up s3']);
      expect(s1.fabric.addressOf('s3')).toBe('s3:7401');
    },
  );

  test('an uninitialized store replaces a dead one whose links are still half-open', () => {
    const lab = new MeshLab();
    const [s1, , s3] = lab.cluster('s1', 's2', 's3') as [LabStore, LabStore, LabStore];
    lab.time.advance(5000);
    s3.kill({ silently: true });
    const successor = new DuplicateStore(lab, 'elsewhere', [], { ...uninitializedS3, seeds: [s1.address] });
    lab.time.advance(60_000);
    expect(successor.store.events('peer-refused-us')[0]).toMatchObject({ code: 'incarnation-busy' });
    expect([successor.exitReason, s1.host.up.get('s3')?.incarnation]).toEqual([undefined, 's3-life-2']);
  });

  test('a store with data does not stop because an uninitialized store uses its id', () => {
    const lab = new MeshLab();
    const [s1] = lab.cluster('s1', 's2') as [LabStore];
    new DuplicateStore(lab, 'elsewhere', s1.book, uninitializedS3);
    lab.time.advance(5000);
    const real = new DuplicateStore(lab, 's3', s1.book);
    lab.time.advance(60_000);
    expect(real.store.events('peer-refused-us')[0]).toMatchObject({ code: 'incarnation-busy' });
    expect(real.exitReason).toBeUndefined();
  });

  test('at most one of two copies survives when each first connects to a different peer', () => {
    const lab = new MeshLab();
    const [s1] = lab.cluster('s1', 's2') as [LabStore, LabStore];
    const cuts = ['s1 right', 's2 left'];
    lab.hub.policy = {
      route: (...ends) => {
        const [from, to] = ends.map((exitReason) => String(exitReason).replace(/:.*/, ''));
        return cuts.includes(`${from} ${to}`) || cuts.includes(`${to} ${from}`) ? undefined : 1;
      },
    };
    const duplicates = ['left', 'right'].map((machine) => new DuplicateStore(lab, machine, s1.book));
    lab.time.advance(5000);
    expect(duplicates.map(({ store }) => store.host.heard)).toEqual([['up s1'], ['up s2']]);
    cuts.length = 0;
    lab.time.advance(25_000);
    expect(duplicates.filter(({ exitReason }) => exitReason === undefined).length).toBeLessThan(2);
  });

  test('rate-limits the logging of repeated refusals', () => {
    const { lab, store } = labWithStore();
    for (let round = 0; round < 50; round++)
      new RawPeer(lab, store.address).hello({ clusterId: 'c2' }).after(100);
    expect(store.events('peer-refused')).toHaveLength(1);
    lab.time.advance(10_000);
    new RawPeer(lab, store.address).hello({ clusterId: 'c2' }).after(100);
    expect(store.events('peer-refused')).toHaveLength(2);
  });
});

describe('an uninitialized store with seeds', () => {
  test.each([
    ['belongs to a cluster', 's2', 'c1'],
    ['refuses the store', 's1', ''],
  ])('keeps expecting a cluster if a seed %s and then goes down', (_what, storeId, clusterId) => {
    const lab = new MeshLab();
    const identity = { storeId, incarnation: 'other' };
    const seed = lab.store(storeId, { identity, clusterId, address: 'seed:1' }, 'seed');
    const { fabric } = lab.store('s1', { clusterId: '', seeds: [seed.address] });
    lab.time.advance(1000);
    seed.kill();
    lab.time.advance(60_000);
    expect(fabric.expectsCluster()).toBe(true);
  });

  test('stops waiting once every seed is itself or a linked uninitialized store', () => {
    const lab = new MeshLab();
    const { fabric } = lab.store('s1', { clusterId: '', seeds: ['s1:7401', 's2:7401'] });
    lab.time.advance(2500);
    expect(fabric.expectsCluster()).toBe(true);
    lab.store('s2', { clusterId: '', seeds: ['s1:7401'] }).fabric.want(['s1']);
    lab.until(() => fabric.isUp('s2'));
    expect(fabric.expectsCluster()).toBe(false);
  });
});

test('an uninitialized store without seeds waits until its former peers have dialed it again', () => {
  const lab = new MeshLab();
  const former = lab.store('s1');
  lab.store('s2', { seeds: [former.address] }).fabric.want(['s1']);
  lab.until(() => former.fabric.isUp('s2'));
  former.kill();
  lab.time.advance(60_000);
  const identity = { storeId: 's1', incarnation: 'wiped' };
  const { fabric } = lab.store('s1', { identity, clusterId: '', awaitsDials: true });
  lab.until(() => !fabric.expectsCluster());
  expect(fabric.clusterOf('s2')).toBe('c1');
});

test('trickling bytes does not extend the handshake timeout', () => {
  const { lab, store } = labWithStore();
  let isCut = false;
  store.fabric.acceptPeer({
    send: () => {},
    close: () => {},
    terminate: () => {
      isCut = true;
    },
    vouch: () => {},
    bufferedBytes: 0,
    remoteAddress: 'stranger',
    get receivedBytes() {
      return lab.time.monoMs();
    },
  });
  expect(lab.until(() => isCut)).toBe(3000);
});

describe('the handshake of a dialled socket', () => {
  test('rejects the wrong store at an address, and finds the right one through its address book', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1');
    const s3 = lab.store('s3', { address: 'elsewhere:1' });
    const s2 = lab.store('s2', { address: 's3:7401' });
    s2.fabric.learn('s3', 'elsewhere:1', 3);
    s1.fabric.learn('s3', 's3:7401', 2);
    s1.fabric.want(['s3']);
    lab.until(() => s1.fabric.isUp('s3'));
    expect(s3.host.heard).toEqual(['up s1']);
    expect(s1.events('peer-refused')[0]).toMatchObject({ code: 'wrong-store' });
  });

  test.each([
    ['s1', 's4'],
    ['s4', 's1'],
  ])(
    '%s keeps its links to %s, which has taken over the address of a dead store',
    (diallerId, successorId) => {
      const lab = new MeshLab();
      const dialler = lab.store(diallerId);
      const successor = lab.store(successorId, { address: 's2:7401' });
      dialler.fabric.learn(successorId, 's2:7401', 1);
      dialler.fabric.want([successorId]);
      lab.time.advance(3000);
      dialler.fabric.learn('s2', 's2:7401', 1);
      dialler.fabric.want([successorId, 's2']);
      lab.time.advance(30_000);
      expect([dialler.host.heard, successor.host.heard]).toEqual([
        [`up ${successorId}`],
        [`up ${diallerId}`],
      ]);
      expect([dialler.host.bulkDowns, successor.host.bulkDowns]).toEqual([[], []]);
      expect(dialler.events('peer-refused')[0]).toMatchObject({ code: 'wrong-store' });
    },
  );

  test('does not link to a store of another cluster or with an incompatible protocol', () => {
    for (const [changes, code] of [
      [{ clusterId: 'c2' }, 'wrong-cluster'],
      [{ protocol: { min: 5, max: 6 } }, 'wrong-protocol'],
    ] as const) {
      const lab = new MeshLab();
      const s1 = lab.store('s1');
      lab.store('s2', changes);
      s1.fabric.learn('s2', 's2:7401', 1);
      s1.fabric.want(['s2']);
      lab.time.advance(20_000);
      expect(s1.fabric.isUp('s2')).toBe(false);
      expect(s1.events('peer-refused-us')[0]).toMatchObject({ code });
    }
  });

  test("rejects a store that presents another store's certificate", () => {
    const lab = new MeshLab();
    const wire = lab.hub.network('s1');
    const network: Network = {
      dial: (...target) => Object.assign(wire.dial(...target), { provenStoreId: 's3' }),
      listen: (...args) => wire.listen(...args),
    };
    const s1 = lab.store('s1', { network });
    lab.store('s2');
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.time.advance(1000);
    expect(s1.fabric.isUp('s2')).toBe(false);
    expect(s1.events('peer-refused')[0]).toMatchObject({ code: 'wrong-certificate' });
  });

  test('protocol ranges that overlap agree', () => {
    const lab = new MeshLab();
    const s1 = lab.store('s1', { protocol: { min: 1, max: 2 } });
    lab.store('s2', { protocol: { min: 2, max: 3 } });
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.until(() => s1.fabric.isUp('s2'));
  });

  test('times out after 3 seconds without a welcome and retries', () => {
    const lab = new MeshLab();
    let sockets = 0;
    lab.hub.network('mute').listen(
      's2:7401',
      () => {
        sockets++;
        return { onOpen: () => {}, onMessage: () => {}, onClose: () => {} };
      },
      () => {},
    );
    const s1 = lab.store('s1');
    s1.fabric.learn('s2', 's2:7401', 1);
    s1.fabric.want(['s2']);
    lab.time.advance(3010);
    expect(s1.events('peer-unreachable')[0]).toMatchObject({ reason: 'handshake timed out' });
    lab.time.advance(10_000);
    expect(sockets).toBeGreaterThan(4);
  });
});
