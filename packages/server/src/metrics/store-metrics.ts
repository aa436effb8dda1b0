import type { DiskSpace, PeerStatus } from '@flotilla/ports';
import type { StoreFigures } from '@flotilla/store';
import type { Traffic } from '@flotilla/transport';
import { moveStates } from '@flotilla/wire';
import type { Metric, Reading } from './metric.ts';

/** Everything that the metrics of a store are read from, as of one moment. */
export interface StoreReadings {
  readonly ready: boolean;
  readonly figures: StoreFigures;
  readonly disk: DiskSpace;
  readonly peers: readonly PeerStatus[];
  readonly traffic: Traffic;
  /** Until the certificate of this store or that of its authority ends; undefined without TLS. */
  readonly certificateLeftMs: number | undefined;
}

/** What has ended is counted elsewhere. */
const openStates = moveStates.filter((state) => state !== 'done' && state !== 'cancelled');

export interface MetricArea {
  readonly title: string;
  readonly metrics: readonly Metric<StoreReadings>[];
}

type Read = (readings: StoreReadings) => Reading;
type Row = readonly [name: string, help: string, read: Read, label?: string];

/** The kind follows from the name and from nothing else: `_total` only rises, the rest goes up and down. */
function area(title: string, rows: readonly Row[]): MetricArea {
  const metrics = rows.map(([name, help, read, label]): Metric<StoreReadings> => {
    const kind = name.endsWith('_total') ? 'counter' : 'gauge';
    return { name: `flotilla_${name}`, kind, help, read, ...(label === undefined ? {} : { label }) };
  });
  return { title, metrics };
}

function times(title: string, rows: readonly Row[]): MetricArea {
  const { metrics } = area(title, rows);
  return { title, metrics: metrics.map((metric) => ({ ...metric, kind: 'histogram' })) };
}

/** A number for each store that is known, unless nobody knows it. */
function byPeer(numberOf: (peer: PeerStatus) => number | undefined): Read {
  return ({ peers }) =>
    peers.flatMap((peer) => {
      const number = numberOf(peer);
      return number === undefined ? [] : [[peer.storeId, number] as const];
    });
}

function inSeconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1_000;
}

export const metricAreas: readonly MetricArea[] = [
  area('Health', [
    ['ready', 'One if this store is ready for clients, as /readyz says it.', ({ ready }) => Number(ready)],
    [
      'config_number',
      'Number of the newest config that this store knows.',
      ({ figures }) => figures.configNumber,
    ],
    ['replicas', 'Replicas on this store, sound or not.', ({ figures }) => figures.replicas],
    [
      'replicas_quarantined',
      'Replicas that take part in nothing any more because their data is damaged.',
      ({ figures }) => figures.quarantined,
    ],
    [
      'certificate_left_seconds',
      'How long the certificates of this store are still good; without TLS there is no such line.',
      ({ certificateLeftMs }) => (certificateLeftMs === undefined ? [] : certificateLeftMs / 1_000),
    ],
    ['groups_led', 'Groups that this store leads.', ({ figures }) => figures.leaders],
    [
      'groups_without_leader',
      'Groups with a replica here that knows no leader.',
      ({ figures }) => figures.leaderless,
    ],
    [
      'groups_quiesced',
      'Groups with a replica here that do without heartbeats, since they have nothing to do.',
      ({ figures }) => figures.quiesced,
    ],
    [
      'groups_stuck',
      'Groups with a replica here that have had work for more than five seconds and got none of it done.',
      ({ figures }) => figures.stuck,
    ],
  ]),
  area('Consensus', [
    [
      'leader_changes_total',
      'Times that a replica here got another leader or one of another term, itself included.',
      ({ figures }) => figures.host.leaderChanges,
    ],
    [
      'elections_started_total',
      'Times that a replica here began to ask for votes.',
      ({ figures }) => figures.host.electionsStarted,
    ],
    [
      'elections_won_total',
      'Times that a replica here became leader.',
      ({ figures }) => figures.host.electionsWon,
    ],
    [
      'replication_lag_entries',
      'Entries that a store has not confirmed, in the group led here that is worst off there.',
      ({ figures }) => figures.lagOf,
      'peer',
    ],
    [
      'apply_lag_entries',
      'Committed entries that wait to be applied here, in the worst group.',
      ({ figures }) => figures.applyLag,
    ],
    [
      'uncommitted_bytes',
      'Proposed here and not applied yet, all groups together.',
      ({ figures }) => figures.host.uncommittedBytes,
    ],
    [
      'snapshots_sent_total',
      'Snapshots that their receiver got whole.',
      ({ figures }) => figures.host.snapshotsSent,
    ],
    [
      'snapshots_failed_total',
      'Snapshots that were sent from here and broke off or were refused.',
      ({ figures }) => figures.host.snapshotsFailed,
    ],
    [
      'snapshots_installed_total',
      'Snapshots installed here.',
      ({ figures }) => figures.host.snapshotsInstalled,
    ],
    [
      'snapshots_active',
      'Snapshots on their way.',
      ({ figures: { host } }) => [
        ['in', host.snapshotsReceiving],
        ['out', host.snapshotsSending],
      ],
      'direction',
    ],
  ]),
  times('Times', [
    [
      'election_seconds',
      'How long a replica here knew no leader, until it knew one.',
      ({ figures }) => figures.host.electionMs,
    ],
    [
      'commit_seconds',
      'From the log of the leader to the commit by a majority; one write per group at a time is timed.',
      ({ figures }) => figures.host.commitMs,
    ],
    [
      'log_sync_seconds',
      'One commit of the log, all groups together, until the disk has it.',
      ({ figures }) => figures.host.logSyncMs,
    ],
    [
      'state_sync_seconds',
      'One commit of the state until the disk has it; nobody waits for these.',
      ({ figures }) => figures.host.stateSyncMs,
    ],
    [
      'apply_seconds',
      'Applying one slice of committed entries of one group.',
      ({ figures }) => figures.host.applyMs,
    ],
    [
      'read_seconds',
      'From the arrival of a batch of reads to its answer; one batch in 16 is timed.',
      ({ figures }) => figures.service.readMs,
    ],
  ]),
  area('Clients', [
    ['client_connections', 'Clients that are connected.', ({ figures }) => figures.connections],
    ['client_requests_in_flight', 'Batches taken and not answered yet.', ({ figures }) => figures.inFlight],
    [
      'writes_total',
      'Commands that came in batches of writes to groups led here.',
      ({ figures }) => figures.service.writes,
    ],
    ['reads_total', 'Single reads that came in batches.', ({ figures }) => figures.service.reads],
    [
      'read_batches_total',
      'Batches of reads by what their answer rests on: a lease, a majority that was asked, or nothing.',
      ({ figures: { host, service } }) => [
        ['lease', host.leaseReads],
        ['quorum', host.indexReads],
        ['stale', service.staleBatches],
      ],
      'basis',
    ],
    [
      'writes_refused_total',
      'Batches of writes that were not taken, by reason. Clients try again.',
      ({ figures }) => Object.entries(figures.service.refused),
      'reason',
    ],
    [
      'writes_throttled_total',
      'Writes that were told to come again, because their shard moves and its copy has to get ahead of them.',
      ({ figures }) => figures.writesThrottled,
    ],
    [
      'busy_group_operations',
      'Reads and writes per second of the ten busiest groups led here, averaged over half a minute.',
      ({ figures }) => figures.busiest.map(({ gid, operations }) => [gid, operations]),
      'group',
    ],
  ]),
  area('Other stores', [
    [
      'peer_up',
      'One if the connection for consensus works.',
      byPeer((peer) => Number(peer.consensusUp)),
      'peer',
    ],
    [
      'peer_round_trip_seconds',
      'The last round trip of a ping.',
      byPeer((peer) => inSeconds(peer.rttMs)),
      'peer',
    ],
    [
      'peer_clock_offset_seconds',
      'How far the clock of that store is ahead of this one.',
      byPeer((peer) => inSeconds(peer.clockOffsetMs)),
      'peer',
    ],
    ['peer_queue_bytes', 'Waiting to be sent to that store.', byPeer((peer) => peer.queuedBytes), 'peer'],
    [
      'peer_frames_sent_total',
      'Frames handed to sockets of other stores.',
      ({ traffic }) => traffic.framesSent,
    ],
    [
      'peer_frames_received_total',
      'Frames received from other stores.',
      ({ traffic }) => traffic.framesReceived,
    ],
    ['peer_sent_bytes_total', 'Bytes handed to sockets of other stores.', ({ traffic }) => traffic.bytesSent],
    [
      'peer_received_bytes_total',
      'Bytes received from other stores.',
      ({ traffic }) => traffic.bytesReceived,
    ],
    [
      'peer_frames_dropped_total',
      'Frames that found the queue of their lane full.',
      ({ traffic }) => traffic.framesDropped,
    ],
    [
      'peer_frames_bad_total',
      'Frames that closed their socket: checksum, length or format.',
      ({ traffic }) => traffic.framesBad,
    ],
    ['peer_refusals_total', 'Handshakes that this store refused.', ({ traffic }) => traffic.refusals],
    ['peer_dials_total', 'Sockets dialled to other stores.', ({ traffic }) => traffic.dials],
    [
      'inbox_bytes',
      'Received from other stores and not looked at yet.',
      ({ figures }) => figures.host.inboxBytes,
    ],
    [
      'inbox_dropped_total',
      'Frames of other stores that found the inbox full.',
      ({ figures }) => figures.host.inboxDropped,
    ],
    [
      'clock_ahead_seconds',
      'How far the clock of this store is ahead of the median of all stores.',
      ({ figures }) => figures.clockAheadMs / 1_000,
    ],
  ]),
  area('Disk', [
    [
      'disk_free_bytes',
      'Free space under the data directory, with what its files can use again, less 128 MiB that are kept for the log.',
      ({ disk }) => disk.freeBytes(),
    ],
    ['disk_size_bytes', 'Size of the file system under the data directory.', ({ disk }) => disk.totalBytes()],
    [
      'log_pending_seconds',
      'How long the commit of the log under way has been waiting for the disk.',
      ({ figures }) => figures.host.logPendingMs / 1_000,
    ],
    [
      'state_pending_seconds',
      'How long the oldest commit of the state has been waiting for the disk.',
      ({ figures }) => figures.host.statePendingMs / 1_000,
    ],
    ['state_pending_bytes', 'Applied here and not durable yet.', ({ figures }) => figures.host.stateBytes],
    [
      'state_slow',
      '1 while the disk is slower than the state changes, and others should lead.',
      ({ figures }) => Number(figures.host.isStateSlow),
    ],
  ]),
  area('Moves of shards', [
    [
      'moves',
      'Open moves into groups that this store leads, by state.',
      ({ figures }) => openStates.map((state) => [state, figures.moves.states.get(state) ?? 0]),
      'state',
    ],
    [
      'moves_stuck',
      'Moves into groups led here that have stood still for a minute though nobody holds them back.',
      ({ figures }) => figures.stuckMoves,
    ],
    [
      'moves_ended_total',
      'Moves that ended while this store led their target.',
      ({ figures }) => Object.entries(figures.moves.ended),
      'result',
    ],
    [
      'move_bytes_total',
      'Bytes of pages and changes taken into groups led here.',
      ({ figures }) => figures.moves.bytes,
    ],
    ['move_restarts_total', 'Copies that had to begin again.', ({ figures }) => figures.moves.restarts],
  ]),
  times('Pauses of moves', [
    [
      'move_pause_seconds',
      'How long writers of a moving shard waited: from asking the source to freeze to the activation in the target.',
      ({ figures }) => figures.moves.pauseMs,
    ],
  ]),
  area('Integrity', [
    [
      'scrub_bytes_total',
      'Bytes that the scrub has read and checked.',
      ({ figures }) => figures.integrity.scrubbedBytes,
    ],
    [
      'replica_checks_total',
      'Integrity checks of replicas on this store, by result.',
      ({ figures }) => Object.entries(figures.integrity.checks),
      'result',
    ],
    [
      'replica_rebuilds_total',
      'Automatic rebuilds started for replicas on this store.',
      ({ figures }) => figures.integrity.rebuilds,
    ],
  ]),
];

export const storeMetrics: readonly Metric<StoreReadings>[] = metricAreas.flatMap(({ metrics }) => metrics);
