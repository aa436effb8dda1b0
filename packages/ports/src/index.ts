export type { Compressor } from './compressor.ts';
export type { ControlCodec, ControlValue } from './control-codec.ts';
export { ANONYMOUS, type Credential } from './credential.ts';
export type { DiskSpace } from './disk-space.ts';
export { type Failpoint, type Failpoints, failpointDescriptions, noFailpoints } from './failpoints.ts';
export type { Hasher } from './hash.ts';
export type { LogReader, LogReadFault, LogStore, LogWrite, ReplicaRecord } from './log-store.ts';
export type { Listener, Network, Socket, SocketHandler, SocketPath, TrustLevel } from './network.ts';
export type { ObjectPage, ObjectResult, ObjectStore, OpenObjectStore } from './object-store.ts';
export type { LogFields, LogLevel, LogSink } from './observe.ts';
export type { LineageConflict, PeerHandler, PeerIdentity, PeerLinks, PeerStatus, Urgency } from './peers.ts';
export { Lane } from './peers.ts';
export type { Clock, Random, TimerId, Timers } from './platform.ts';
export type { SalvagedState, UnreadableRange } from './salvaged-state.ts';
export { scanPage } from './scan-page.ts';
export type { Signer, Signing } from './signing.ts';
export { assertSorted, ingest, putRecords, RecordCursor, writeRecord } from './sorted-records.ts';
export type { StateCheck } from './state-check.ts';
export type {
  CompactionFailure,
  CompactionProgress,
  MergeScheduler,
  MergeStats,
  StateCompactor,
  StateFileUsage,
} from './state-compactor.ts';
export type {
  CommitUrgency,
  DryRun,
  LostRange,
  ScanOptions,
  SnapshotOptions,
  SortedRecords,
  StateSnapshot,
  StateStore,
  StateView,
} from './state-store.ts';
export { VALUE_HEAD_BYTES } from './state-store.ts';
export {
  DiskReadError,
  isViewUnavailable,
  UnreadableStateError,
  ViewUnavailableError,
} from './view-errors.ts';
