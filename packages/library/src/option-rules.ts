import { adviceByName, type OptionRules, type OptionTable } from '@flotilla/base';
import type {
  BackupOptions,
  CallOptions,
  NodeOptions,
  ReadOptions,
  RecoveryOptions,
  VersionedMemoryMachine,
} from './api.ts';

/** The options that the calls of the library accept. */

type OpenOptions = NodeOptions & VersionedMemoryMachine<unknown, unknown, unknown>;

const openOptions: OptionTable<OpenOptions> = {
  dataDir: 'value',
  id: 'value',
  peers: 'value',
  join: 'value',
  electionMs: 'value',
  listen: 'value',
  tls: 'value',
  insecure: 'boolean',
  log: 'value',
  onApplied: 'value',
  onLeader: 'value',
  applyVersion: 'value',
  oldestApplyVersion: 'value',
  acceptReplayAt: 'value',
  validate: 'value',
  apply: 'value',
  initial: 'value',
  snapshot: 'value',
  restore: 'value',
};

export const openRules: OptionRules<OpenOptions> = { options: openOptions };

export const recoveryRules: OptionRules<OpenOptions & RecoveryOptions> = {
  options: { from: 'value', dryRun: 'value', onProgress: 'value', signal: 'value', ...openOptions },
  advice: adviceByName({ 'use "dryRun"': 'plan dry dry_run preview simulate', 'use "from"': 'file backup' }),
};

export const tlsRules: OptionRules<NonNullable<NodeOptions['tls']>> = {
  options: { ca: 'value', cert: 'value', key: 'value' },
};

export const callRules: OptionRules<CallOptions> = {
  options: { timeoutMs: 'value', signal: 'value' },
  advice: adviceByName({ 'use "timeoutMs"': 'timeout' }),
};

export const readRules: OptionRules<ReadOptions> = {
  ...callRules,
  options: { stale: 'boolean', ...callRules.options },
};

export const backupRules: OptionRules<BackupOptions> = {
  ...callRules,
  options: { onProgress: 'value', ...callRules.options },
};
