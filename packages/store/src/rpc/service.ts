import { DecodeError, Reader, type Writer } from '@flotilla/base';
import { ControllerGroup } from '@flotilla/controller';
import type { Host, ReadBatch, Refusal, Replica } from '@flotilla/host';
import { DataGroup, prepareBatch } from '@flotilla/kv';
import type { Failpoint, Hasher, PeerLinks, Socket, SocketHandler } from '@flotilla/ports';
import {
  BatchStatus,
  entryCount,
  FrameKind,
  isSupportedFormat,
  limits,
  protocolSupports,
  type ReadHead,
  ReadLevel,
  readReadHead,
  readWriteHead,
  WRITE_HEAD_BYTES,
  writeBatchStatus,
  writeBatchWait,
  writeMalformed,
  writeNotLeader,
} from '@flotilla/wire';
import { checkFrame } from '../auth/check-requests.ts';
import { checkWrites } from '../auth/check-writes.ts';
import { BackupService } from '../backup/backup-service.ts';
import type { ConfigChange } from '../config/holder.ts';
import { KeySampler } from '../doubling/key-sampler.ts';
import type { WaitingReads } from '../expiry/waiting-reads.ts';
import { TurnService } from '../locks/turn-service.ts';
import type { LogClock } from '../log-clock.ts';
import type { WriteThrottle } from '../moves/throttle/write-throttle.ts';
import { type DataReplica, isDataReplica } from '../node/data-replicas.ts';
import type { ColdReads } from '../tiering/cold-reads.ts';
import type { Recalls } from '../tiering/recall.ts';
import { KeyTurnService } from '../transactions/turn-service.ts';
import { PollService } from '../watch/poll-service.ts';
import { Backlog } from './backlog.ts';
import { ClientConnection, type ConnectionOwner } from './client-connection.ts';
import { RangeDeletes } from './range-deletes.ts';
import { ClientReadBatch, RESULT_BYTES_SOFT } from './read-batch.ts';
import { type EarlyRejection, ServiceStats } from './service-stats.ts';
import { type BatchOwner, WriteBatch } from './write-batch.ts';

const OLD_CLIENTS_LISTED = 10;

export interface ServiceOptions
  extends Omit<ConnectionOwner, 'onFrame' | 'onClosed' | 'onReplies' | 'backlog'> {
  readonly host: Host;
  readonly links: PeerLinks;
  readonly hasher: Hasher;
  readonly stamps: LogClock;
  readonly throttle: WriteThrottle;
  readonly waitingReads: WaitingReads;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  readonly now: () => number;
  /** The count before any doubling. */
  readonly shardCount: () => number;
  /** The count when the open doubling, if any, has ended. */
  readonly knownShards: () => number;
  readonly onAdmin: (connection: ClientConnection, body: Uint8Array) => void;
}

/** Serves client requests: validates batches, passes them to the host and batches the replies. */
export class RpcService implements BatchOwner {
  readonly stats: ServiceStats = new ServiceStats();
  readonly logTime = (): number => this.#options.stamps.nowMs();
  readonly polls: PollService;
  readonly turns: TurnService;
  readonly keyTurns: KeyTurnService;
  readonly backups: BackupService;
  readonly keys: KeySampler;
  readonly coldReads: ColdReads;
  readonly recalls: Recalls;
  readonly #options: ServiceOptions;
  readonly #connections = new Set<ClientConnection>();
  readonly #withReplies = new Set<ClientConnection>();
  readonly #backlog = new Backlog(this.#connections);
  readonly #rangeDeletes = new RangeDeletes();
  #draining = false;

  constructor(options: ServiceOptions) {
    this.#options = options;
    this.coldReads = options.coldReads;
    this.recalls = options.recalls;
    this.keys = new KeySampler(options.timers);
    this.turns = new TurnService(options.host, () => this.flush());
    this.backups = new BackupService({
      host: options.host,
      links: options.links,
      owner: this,
      admit: (connection, request, gid) => this.#admit(connection, request, gid, Number.POSITIVE_INFINITY),
    });
    this.keyTurns = new KeyTurnService({ host: options.host, now: options.now, flush: () => this.flush() });
    this.polls = new PollService({
      host: options.host,
      now: options.now,
      logTime: this.logTime,
      coldReads: options.coldReads,
      writeNotLeader: (out, request, replica) => this.writeNotLeader(out, request, replica),
      flush: () => this.flush(),
    });
  }

  get connections(): number {
    return this.#connections.size;
  }

  /** Returns the addresses of some protocol 1 clients, including those that another store relays to this one. */
  oldClients(): readonly string[] {
    const old = [...this.#connections].filter(
      ({ isOpen, protocol }) => isOpen && !protocolSupports(protocol, 'doubling'),
    );
    return old.slice(0, OLD_CLIENTS_LISTED).map(({ remoteAddress }) => remoteAddress);
  }

  accept(socket: Socket): SocketHandler | undefined {
    const isFull = this.#connections.size >= limits.connections || this.#hitsFailpoint('client-turned-away');
    if (this.#draining || isFull) return undefined;
    const connection = new ClientConnection(
      {
        ...this.#options,
        backlog: this.#backlog,
        onFrame: (from, kind, body) => this.#onFrame(from, kind, body),
        onClosed: (closed) => {
          this.#connections.delete(closed);
          this.#withReplies.delete(closed);
          this.keyTurns.closed(closed);
          this.polls.onClosed(closed);
        },
        onReplies: (ready) => this.#withReplies.add(ready),
      },
      socket,
    );
    this.#connections.add(connection);
    return connection;
  }

  endTurn(): void {
    this.flush();
  }

  /** Sends one reply frame per connection. */
  flush(): void {
    for (const connection of this.#withReplies) connection.flush();
    this.#withReplies.clear();
  }

  pushConfig(change: ConfigChange): void {
    for (const connection of this.#connections) connection.pushConfig(change);
  }

  /** Rejects new connections. Existing ones are still served. */
  beginDrain(): void {
    this.#draining = true;
  }

  get inFlight(): number {
    let count = 0;
    for (const connection of this.#connections) count += connection.inFlight;
    return count;
  }

  budgetsTaken(): Readonly<Record<string, number>> {
    return { requests: this.inFlight, rangeDeleteKeys: this.#rangeDeletes.keys };
  }

  stop(): void {
    for (const connection of [...this.#connections]) connection.close('the store stops');
  }

  now(): number {
    return this.#options.now();
  }

  stampFor(replica: Replica): number {
    const { machine } = replica;
    const applied =
      machine instanceof DataGroup || machine instanceof ControllerGroup ? machine.lastStamp : 0;
    return this.#options.stamps.next(replica, applied);
  }

  writeNotLeader(out: Writer, request: number, replica: Replica): void {
    const leader = replica.leaderStore() ?? '';
    const address = leader === '' ? '' : (this.#options.links.addressOf(leader) ?? '');
    writeNotLeader(out, request, leader === this.#options.storeId ? '' : leader, address);
  }

  writeRefused(refusal: Refusal): void {
    this.stats.writeRefused(refusal);
  }

  writeAnswered(arrivedAtMs: number, rangeKeys: number): void {
    this.#rangeDeletes.keys -= rangeKeys;
    this.#options.host.background.recordRequest(arrivedAtMs);
  }

  readAnswered(arrivedAtMs: number): void {
    this.stats.readAnswered(arrivedAtMs, this.#options.now);
    this.#options.host.background.recordRequest(arrivedAtMs);
  }

  isSureToLead(replica: Replica): boolean {
    return this.#options.host.isSureToLead(replica);
  }

  awaitLogTime(replica: DataReplica, batch: ReadBatch, time: number): void {
    this.#options.waitingReads.add(replica, batch, time);
  }

  #onFrame(connection: ClientConnection, kind: number, body: Uint8Array): void {
    if (!checkFrame(connection, kind, body)) return;
    switch (kind) {
      case FrameKind.write:
        this.#write(connection, body);
        break;
      case FrameKind.read:
        this.#read(connection, body);
        break;
      case FrameKind.poll:
        if (protocolSupports(connection.protocol, 'watches')) this.polls.onPoll(connection, body);
        break;
      case FrameKind.pollCancel:
        this.polls.onCancel(connection, body);
        break;
      case FrameKind.turn:
        this.turns.onRequest(connection, body);
        break;
      case FrameKind.keyTurn:
        this.keyTurns.onRequest(connection, body);
        break;
      case FrameKind.backup:
        if (protocolSupports(connection.protocol, 'backups')) this.backups.onRequest(connection, body);
        break;
      case FrameKind.admin:
        this.#options.onAdmin(connection, body);
        break;
      case FrameKind.ping:
        if (body.length > limits.pingBytes) {
          throw new DecodeError(`a ping of ${body.length} bytes (limit ${limits.pingBytes})`);
        }
        connection.sendFrame(FrameKind.pong, body);
        break;
    }
    // Send immediate rejections now, because no turn may follow to flush them.
    this.flush();
  }

  #write(connection: ClientConnection, body: Uint8Array): void {
    const { request, gid, timeLeftMs } = readWriteHead(new Reader(body));
    connection.inFlight++;
    // Even if the batch is rejected: a client that sends large batches while finding the leader is
    // legitimate.
    if (this.#options.host.replica(gid) !== undefined) connection.vouch();
    const replica = this.#admit(connection, request, gid, timeLeftMs);
    if (typeof replica === 'string') {
      this.stats.refused[replica]++;
      return;
    }
    if (!replica.isLeader) {
      this.stats.refused['not-leader']++;
      this.writeNotLeader(connection.replies, request, replica);
      connection.replied();
      return;
    }
    const checked = checkWrites(connection, request, body.subarray(WRITE_HEAD_BYTES), connection.replies);
    if (checked === undefined) {
      connection.replied();
      return;
    }
    const { denials } = checked;
    const entry = checked.hasFeedCommands
      ? this.polls.stamp(connection, replica, checked.entry)
      : checked.entry;
    const group = replica.machine;
    if (isSupportedFormat(entry[0]) && entry[0] > group.format) {
      // The config is ahead of a group until its leader has proposed the upgrade entry.
      const why = `the group has not switched to format ${entry[0]} yet`;
      writeBatchWait(connection.replies, request, BatchStatus.notNow, 50, why);
      connection.replied();
      return;
    }
    const { shardCount, knownShards, hasher } = this.#options;
    const placement = { shardCount: shardCount(), knownShards: knownShards(), hasher };
    const ranges = this.#rangeDeletes;
    const keysBefore = ranges.keys;
    const malformed = prepareBatch(
      entry,
      0,
      placement,
      {
        admits: this.#options.throttle.admitsFor(gid),
        admitsRange: (shard, keysMax) => ranges.admit(group, shard, keysMax),
        onRangeDelete: ({ value }) => connection.access.recordRangeDelete(value),
        reservations: { gate: group.reservations, now: this.logTime },
      },
      group.format,
    );
    if (malformed !== undefined) {
      ranges.keys = keysBefore;
      writeMalformed(connection.replies, request, malformed);
      connection.replied();
      return;
    }
    this.stats.writes += entryCount(entry);
    this.keys.onWrites(checked.entry);
    const rangeKeys = ranges.keys - keysBefore;
    this.#options.host.propose(
      replica,
      new WriteBatch(this, replica, connection, request, entry, rangeKeys, denials),
    );
  }

  #read(connection: ClientConnection, body: Uint8Array): void {
    const from = new Reader(body);
    const head = readReadHead(from);
    connection.inFlight++;
    const replica = this.#admit(connection, head.request, head.gid, head.timeLeftMs);
    if (typeof replica === 'string') return;
    if (head.count > limits.batchCommands) {
      const why = `a batch of ${head.count} reads (limit ${limits.batchCommands})`;
      writeMalformed(connection.replies, head.request, why);
      connection.replied();
      return;
    }
    this.stats.reads += head.count;
    this.keys.onReads(body, from.at);
    const now = this.#options.now();
    const bytesMax = this.#hitsFailpoint('read-page-cut') ? 0 : RESULT_BYTES_SOFT;
    const work = new ClientReadBatch(this, replica, connection, { head, body, at: from.at, bytesMax }, now);
    const isServedHere = replica.isLeader || head.level !== ReadLevel.linearizable;
    if (isServedHere && replica.machine.prefetcher.isActive)
      this.#prefetch(replica, work, connection, head, from);
    else this.#serve(replica, work, connection, head);
  }

  #prefetch(
    replica: DataReplica,
    work: ClientReadBatch,
    connection: ClientConnection,
    head: ReadHead,
    reads: Reader,
  ): void {
    const loaded = (): void => {
      if (this.#options.host.replica(head.gid) === replica) this.#serve(replica, work, connection, head);
      else work.refused({ kind: 'not-leader' });
      this.flush();
    };
    if (!replica.machine.prefetcher.reads(reads.bytes, reads.at, head.count, loaded))
      this.#serve(replica, work, connection, head);
  }

  #serve(replica: Replica, work: ClientReadBatch, connection: ClientConnection, head: ReadHead): void {
    if (head.level === ReadLevel.stale) {
      this.#readStale(replica, work, connection, head.request, head.maxAgeMs);
    } else if (head.level === ReadLevel.linearizable && !replica.isLeader) {
      this.#options.host.wake(replica);
      work.refused({ kind: 'not-leader' });
    } else {
      this.#options.host.read(replica, work);
    }
  }

  #readStale(
    replica: Replica,
    work: ClientReadBatch,
    connection: ClientConnection,
    request: number,
    maxAgeMs: number,
  ): void {
    const staleness = this.#options.host.stalenessMs(replica);
    // A quiesced replica ages. Waking it early keeps steady readers from being sent to another region.
    if (staleness > maxAgeMs / 2) this.#options.host.wake(replica);
    if (staleness <= maxAgeMs) {
      this.stats.staleBatches++;
      this.#options.host.readNow(replica, work);
      return;
    }
    const why = Number.isFinite(staleness)
      ? `this replica may be ${Math.ceil(staleness)} ms behind`
      : 'the staleness of this replica is unknown';
    writeBatchWait(connection.replies, request, BatchStatus.notNow, 50, why);
    connection.replied();
  }

  #hitsFailpoint(point: Failpoint): boolean {
    return this.#options.failpoints?.take(point) === true;
  }

  /** Returns the batch's replica, or rejects the batch and returns the reason. */
  #admit(
    connection: ClientConnection,
    request: number,
    gid: number,
    timeLeftMs: number,
  ): DataReplica | EarlyRejection {
    const { replies } = connection;
    const replica = this.#options.host.replica(gid);
    let why: EarlyRejection;
    if (connection.inFlight > limits.inFlightRequests) {
      const what = `this connection has ${limits.inFlightRequests} requests in flight`;
      writeBatchWait(replies, request, BatchStatus.overloaded, 50, what);
      why = 'in-flight';
    } else if (timeLeftMs === 0) {
      writeBatchStatus(replies, request, BatchStatus.expired);
      why = 'expired';
    } else if (!isDataReplica(replica) || replica.broken !== undefined) {
      writeBatchStatus(replies, request, BatchStatus.noGroup);
      why = 'no-group';
    } else {
      return replica;
    }
    connection.replied();
    return why;
  }
}
