import { EMPTY_BYTES, utf8Encode, Writer, Xxh64 } from '@flotilla/base';
import { Lane, type SocketHandler } from '@flotilla/ports';
import { PlainControlCodec } from '@flotilla/transport';
import {
  beginEntry,
  beginFrame,
  EntryBody,
  emptyCommand,
  emptyRead,
  entryFormats,
  FrameKind,
  protocol,
  ReadLevel,
  Role,
  sealFrame,
  writeAdmin,
  writeBatchHead,
  writeCommand,
  writeHello,
  writeRead,
  writeReadHead,
  writeWriteHead,
} from '@flotilla/wire';
import { PinStep, pinId, pinRequest } from '@flotilla/wire/internal/read-snapshots';
import { HostCluster, type HostStore } from '../../../host/cluster.ts';
import type { Sent } from '../../../host/fake-links.ts';
import { ClusterFixture } from '../../../support/store/cluster.ts';
import type { Target } from '../fuzz.ts';

/**
 * Fuzz targets that send arbitrary frames with valid checksums to complete stores on virtual time. A store
 * may close the socket, but it and its groups must keep running.
 */

const SHARDS = 16;
/** The test cluster accumulates state, so it is recreated periodically to isolate inputs and bound memory. */
const INPUTS_PER_CLUSTER = 500;

function framed(kind: number, write: (out: Writer) => void): Uint8Array {
  const out = new Writer();
  out.u8(kind);
  write(out);
  return out.finish();
}

function sealed(input: Uint8Array): Uint8Array {
  const out = new Writer();
  beginFrame(out);
  out.raw(input.subarray(1));
  return sealFrame(out, input[0] ?? 0, new Xxh64());
}

const hello = {
  role: Role.client,
  protocolMin: protocol.min,
  protocolMax: protocol.max,
  formatMin: 1,
  formatMax: entryFormats.max,
  clusterId: '',
  storeId: '',
  incarnation: '',
  run: 0,
  address: '',
  lane: 0,
  meantFor: '',
  addressBook: [],
} as const;

const key = utf8Encode('key');
const PIN_ID = '0a'.repeat(10);
const shard = new Xxh64().hash(key) % SHARDS;
const encodeControl = (method: string, params: object): Uint8Array =>
  new PlainControlCodec().encode({ method, params } as never);

class ServingCluster {
  #cluster: ClusterFixture | undefined;
  #inputs = 0;

  next(): ClusterFixture {
    if (this.#cluster === undefined || ++this.#inputs % INPUTS_PER_CLUSTER === 0) {
      this.#cluster = new ClusterFixture({ shardCount: SHARDS }).serving();
    }
    return this.#cluster;
  }

  /** Throws if a store failed, and discards the cluster so that the failure does not affect shrinking. */
  check(cluster: ClusterFixture): void {
    const failures = cluster.stores.flatMap(({ fatal }) => fatal);
    if (failures.length === 0) return;
    this.#cluster = undefined;
    throw new Error(failures.join('; '));
  }

  guard<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      this.#cluster = undefined;
      throw error;
    }
  }
}

const forClients = new ServingCluster();

/** Arbitrary frames from a client that has completed the handshake. */
const clientFrames: Target = {
  name: 'frame of a client',
  samples: [
    framed(FrameKind.write, (out) => {
      writeWriteHead(out, { request: 1, gid: 1, timeLeftMs: 5_000 });
      beginEntry(out, EntryBody.clientBatch, 1);
      writeBatchHead(out, { session: new Uint8Array(16), floor: 1 });
      writeCommand(out, { ...emptyCommand(), shard, epoch: 1, key, value: key });
    }),
    framed(FrameKind.read, (out) => {
      const level = ReadLevel.linearizable;
      writeReadHead(out, { request: 2, gid: 1, level, maxAgeMs: 0, timeLeftMs: 5_000, count: 1 });
      writeRead(out, { ...emptyRead(), shard, epoch: 1, key });
    }),
    ...[
      { step: PinStep.pause, prefixes: [key], holdMs: 1 },
      { step: PinStep.confirm, prefixes: [key], committed: [], time: 1 },
    ].map((action) =>
      framed(FrameKind.readSnapshot, (out) => {
        out.u32(6);
        out.u32(1);
        pinRequest.write(out, { id: PIN_ID, action });
      }),
    ),
    framed(FrameKind.pinnedRead, (out) => {
      writeReadHead(out, {
        request: 7,
        gid: 1,
        level: ReadLevel.stale,
        maxAgeMs: 0,
        timeLeftMs: 5_000,
        count: 1,
      });
      pinId.write(out, PIN_ID);
      writeRead(out, { ...emptyRead(), shard, epoch: 1, key });
    }),
    framed(FrameKind.admin, (out) => writeAdmin(out, 3, encodeControl('status', {}))),
    framed(FrameKind.admin, (out) =>
      writeAdmin(out, 4, encodeControl('move', { requestId: 'r', shard: 1, gid: 1 })),
    ),
    framed(FrameKind.admin, (out) => writeAdmin(out, 5, encodeControl('configs', { from: 0 }))),
    framed(FrameKind.ping, (out) => out.raw(key)),
  ],
  run: (input) =>
    forClients.guard(() => {
      const cluster = forClients.next();
      const client = cluster.client();
      client.raw(sealed(input));
      cluster.run(2);
      forClients.check(cluster);
      const [first] = client.batches.values();
      const responseKind = client.frames.at(-1)?.kind ?? 0;
      const isClosed = client.closed !== undefined;
      client.close();
      return `${isClosed ? 'cut' : 'kept'}, frame ${responseKind}, status ${first?.status}`;
    }),
};

const forPeers = new ServingCluster();

/** Arbitrary first frames on `/peer` and `/client`. */
const handshakes: Target = {
  name: 'handshake',
  samples: [
    framed(FrameKind.hello, (out) => writeHello(out, hello)),
    framed(FrameKind.hello, (out) =>
      writeHello(out, {
        ...hello,
        role: Role.peer,
        storeId: 's9',
        incarnation: 'i',
        run: 1,
        address: 's9:1',
        meantFor: 's1',
        addressBook: [{ storeId: 's9', incarnation: 'i', address: 's9:1', version: 1 }],
      }),
    ),
  ],
  run: (input) =>
    forPeers.guard(() => {
      const cluster = forPeers.next();
      const received = (['/peer', '/client'] as const).map((path) => {
        const kinds: string[] = [];
        const handler: SocketHandler = {
          onOpen: () => {},
          onMessage: (bytes) => kinds.push(`${bytes[11]}`),
          onClose: () => kinds.push('closed'),
        };
        const socket = cluster.hub.network('stranger').dial('s1:7400', path, handler);
        cluster.run(1);
        socket.send(sealed(input));
        cluster.run(2);
        socket.close('done');
        return kinds.slice(0, 2).join(' ');
      });
      forPeers.check(cluster);
      return received.join(', ');
    }),
};

/** Starts a snapshot transfer to a restarted follower and intercepts its frames on the bulk lane. */
function interruptedSnapshot(): {
  readonly cluster: HostCluster;
  readonly frames: Sent[];
  readonly follower: HostStore;
} {
  const cluster = new HostCluster(3, { logKeepBytes: 2_000, snapshotSilenceMs: 2_000 }).withLeader();
  cluster.write('first');
  cluster.settle();
  const follower = cluster.followers()[0] as HostStore;
  follower.crash();
  for (let at = 0; at < 60; at++) cluster.write(`line ${at} ${'x'.repeat(100)}`);
  cluster.run(100);
  const frames: Sent[] = [];
  cluster.wires.tap = (frame) => {
    if (frame.lane !== Lane.bulk || frame.to !== follower.id) return true;
    frames.push(frame);
    return frame.kind === FrameKind.snapshotOffer;
  };
  follower.start();
  cluster.until(() => frames.some(({ kind }) => kind === FrameKind.snapshotChunk));
  return { cluster, frames, follower };
}

/** A snapshot stream with corruption that frame checksums do not detect. */
const snapshots: Target = {
  name: 'snapshot stream',
  samples: interruptedSnapshot()
    .frames.slice(0, 2)
    .map(({ kind, body }) => Uint8Array.of(kind, ...body)),
  run(input) {
    const { cluster, frames, follower } = interruptedSnapshot();
    const [{ from, to }] = frames as [Sent];
    const kind = input[0] === FrameKind.snapshotOffer ? FrameKind.snapshotOffer : FrameKind.snapshotChunk;
    cluster.wires.replay({
      from,
      to,
      lane: Lane.bulk,
      kind,
      body: input.length < 2 ? EMPTY_BYTES : input.slice(1),
    });
    cluster.run(5);
    const outcome = follower.events.at(-1)?.split(' ')[0] ?? 'silence';
    cluster.wires.tap = () => true;
    cluster.until(() => {
      const leader = cluster.leaderOf();
      return (
        leader !== undefined && follower.host.replica(1)?.applied.index === leader.replica().applied.index
      );
    });
    if (follower.fatal.length > 0) throw new Error(follower.fatal.join('; '));
    if (follower.lines().join('\n') !== cluster.leader().lines().join('\n'))
      throw new Error("the follower's state differs from the leader's");
    return outcome;
  },
};

export const storeTargets: readonly Target[] = [clientFrames, handshakes, snapshots];
