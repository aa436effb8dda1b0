import { type Prng, Reader, Writer } from '@flotilla/base';
import type { Network, Socket } from '@flotilla/ports';
import {
  beginEntry,
  beginFrame,
  type ClusterConfig,
  type Command,
  commandFormat,
  depthOfField,
  EntryBody,
  emptyCommand,
  entryFormats,
  FrameKind,
  hasSession,
  Op,
  protocol,
  Role,
  readBatchHead,
  readCommand,
  readEntryHead,
  sealFrame,
  shardOfField,
  writeBatchHead,
  writeCommand,
  writeHello,
  writeWriteHead,
} from '@flotilla/wire';
import { shardMapOf } from '@flotilla/wire/internal/shard-map';
import type { SimWorld } from '../world/sim-world.ts';

export interface CommandReplayOptions {
  readonly world: SimWorld;
  readonly random: Prng;
  readonly config: () => ClusterConfig | undefined;
  /** Address of the store that leads this group now; undefined if none does. */
  readonly leaderOf: (gid: number) => string | undefined;
}

/** Fraction of executed entries that are replayed. */
const CHANCE = 0.05;
/** Fraction of replays sent with a stale epoch. */
const STALE_EPOCH_CHANCE = 0.2;
const DELAY_MS_MAX = 12_000;
const TIME_LEFT_MS = 5_000;

/**
 * Resends executed commands as late retries: with their original sequence numbers, to the shard's current
 * owner, at its current epoch. None may execute again.
 *
 * Some replays imitate a client that missed a move, with an unknown session and the previous epoch. Only the
 * epoch check prevents their execution.
 */
export class CommandReplay {
  readonly #options: CommandReplayOptions;
  readonly #network: Network;
  readonly #sockets = new Map<string, { readonly socket: Socket; isOpen: boolean }>();
  #request = 0;
  #stopped = false;
  /** Number of replays sent. */
  count = 0;

  constructor(parts: CommandReplayOptions) {
    this.#options = parts;
    this.#network = parts.world.hub.network('echo');
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Called for each client batch whose commands were all executed. */
  executed(entry: Uint8Array): void {
    const { random, world } = this.#options;
    if (this.#stopped || !random.chance(CHANCE)) return;
    const copy = entry.slice();
    world.time.set(random.unit() ** 2 * DELAY_MS_MAX, () => {
      if (!this.#stopped) this.#send(copy);
    });
  }

  #send(entry: Uint8Array): void {
    const head = readEntryHead(entry);
    const from = new Reader(entry, head.bodyAt);
    const { session, floor } = readBatchHead(from);
    const command = emptyCommand();
    readCommand(from, command);
    const config = this.#options.config();
    if (config === undefined) return;
    const place = this.#placeOf(command, config);
    const shard = config.shards[place.shard];
    const address = shard && this.#options.leaderOf(shard.owner);
    if (shard === undefined || address === undefined) return;
    const useStaleEpoch = shard.epoch > 1 && this.#options.random.chance(STALE_EPOCH_CHANCE);
    if (useStaleEpoch) session[session.length - 1] = ~(session.at(-1) as number);
    const out = new Writer(256);
    beginFrame(out);
    writeWriteHead(out, { request: ++this.#request, gid: shard.owner, timeLeftMs: TIME_LEFT_MS });
    beginEntry(out, EntryBody.clientBatch, 1, Math.max(head.format, commandFormat({ ...command, ...place })));
    writeBatchHead(out, { session, floor });
    writeCommand(out, { ...command, ...place, epoch: useStaleEpoch ? shard.epoch - 1 : shard.epoch });
    const frame = sealFrame(out, FrameKind.write, this.#options.world.hasher);
    const link = this.#link(address);
    if (!link.isOpen) return;
    this.count++;
    link.socket.send(frame);
  }

  /**
   * Chooses the shard to which a command is replayed. After a split, most replays go to the half that has their
   * key.
   */
  #placeOf({ op, key, shard: field }: Command, config: ClusterConfig): { shard: number; depth: number } {
    const { random, world } = this.#options;
    const map = shardMapOf(config);
    const place = { shard: shardOfField(field), depth: depthOfField(field) };
    const isRerouted =
      place.depth < map.depthOf(place.shard) && hasSession(op) && op !== Op.deleteRange && random.chance(0.8);
    return isRerouted ? map.locate(key, world.hasher) : place;
  }

  /** Returns the connection to `address`, dialing if there is none. */
  #link(address: string): { readonly socket: Socket; isOpen: boolean } {
    const known = this.#sockets.get(address);
    if (known !== undefined) return known;
    const socket = this.#network.dial(address, '/client', {
      onOpen: () => {
        socket.send(this.#hello());
        link.isOpen = true;
      },
      onMessage: () => {},
      onClose: () => this.#sockets.delete(address),
    });
    const link = { socket, isOpen: false };
    this.#sockets.set(address, link);
    return link;
  }

  #hello(): Uint8Array {
    const out = new Writer(64);
    beginFrame(out);
    writeHello(out, {
      role: Role.client,
      protocolMin: protocol.min,
      protocolMax: protocol.max,
      formatMin: entryFormats.min,
      formatMax: entryFormats.max,
      clusterId: '',
      storeId: '',
      incarnation: '',
      run: 0,
      address: '',
      lane: 0,
      meantFor: '',
      addressBook: [],
    });
    return sealFrame(out, FrameKind.hello, this.#options.world.hasher);
  }
}
