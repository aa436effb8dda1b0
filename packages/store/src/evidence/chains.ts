import { type Entry, EntryKind, putU53, u53At, Writer } from '@flotilla/base';
import { ControllerGroup } from '@flotilla/controller';
import type { Replica } from '@flotilla/host';
import type { Signing } from '@flotilla/ports';
import {
  beginEntry,
  type ClusterConfig,
  DIGEST_BYTES,
  ENTRY_HEAD_BYTES,
  EntryBody,
  features,
} from '@flotilla/wire';

/**
 * A chain is a running hash of a replica's applied entries. It starts at the same entry on all replicas, once per epoch: the period
 * from when evidence is turned on until it is turned off. The chains are the replica's annotation, so they are stored with its applied
 * index and sent with its snapshots.
 *
 *   annotation:  last epoch that has ended u53 · (epoch u53 · chain)*, ascending
 *   chain:       SHA-256 of (previous chain · index u53 · term u53 · kind u8 · SHA-256 of the data), starting from zeros
 *
 * The log may start an epoch before the store knows the config that began it. A replica then has two chains. A tampered leader
 * therefore cannot end the current chain by starting another.
 */

const HEAD_BYTES = 8;
const RECORD_BYTES: number = 8 + DIGEST_BYTES;
const START: Uint8Array = new Uint8Array(DIGEST_BYTES);
const START_ENTRY_BYTES: number = ENTRY_HEAD_BYTES + 8;
const hashed = new Uint8Array(2 * DIGEST_BYTES + 17);

type Hashing = Pick<Signing, 'sha256'>;

export function extendChain(
  signing: Hashing,
  chain: Uint8Array,
  { index, term, kind, data }: Entry,
): Uint8Array {
  hashed.set(chain);
  putU53(hashed, DIGEST_BYTES, index);
  putU53(hashed, DIGEST_BYTES + 8, term);
  hashed[DIGEST_BYTES + 16] = kind;
  hashed.set(signing.sha256(data), DIGEST_BYTES + 17);
  return signing.sha256(hashed);
}

export function chainOf(annotation: Uint8Array, epoch: number): Uint8Array | undefined {
  for (let at = HEAD_BYTES; at + RECORD_BYTES <= annotation.length; at += RECORD_BYTES)
    if (u53At(annotation, at) === epoch) return annotation.subarray(at + 8, at + RECORD_BYTES);
  return undefined;
}

/**
 * Returns the last epoch that has ended. A snapshot may come from a store that knows a newer config. An epoch that
 * has ended there must not start again.
 */
export function lastEnded(annotation: Uint8Array): number {
  return annotation.length < HEAD_BYTES ? 0 : u53At(annotation, 0);
}

export function startChainEntry(epoch: number): Uint8Array {
  const out = new Writer(START_ENTRY_BYTES);
  beginEntry(out, EntryBody.startChain, 0, features.evidence);
  out.u53(epoch);
  return out.finish();
}

/** Returns the replica's annotation after an entry that it has applied. */
export function chainsAfter(
  signing: Hashing | undefined,
  config: ClusterConfig,
  replica: Pick<Replica, 'annotation' | 'machine'>,
  entry: Entry,
): Uint8Array {
  const { annotation } = replica;
  const started = startedEpoch(replica, entry);
  if (signing === undefined || (annotation.length <= HEAD_BYTES && started === undefined)) return annotation;
  const epochs = started === undefined || chainOf(annotation, started) !== undefined ? [] : [started];
  for (let at = HEAD_BYTES; at + RECORD_BYTES <= annotation.length; at += RECORD_BYTES)
    epochs.push(u53At(annotation, at));
  const current = config.extensions?.evidenceEpoch;
  // Every epoch before the current one has ended, and every known one if evidence is off.
  const ended = Math.max(lastEnded(annotation), current === undefined ? config.number : current - 1);
  const kept = epochs
    .filter((epoch) => epoch > ended && (epoch === current || epoch > config.number))
    .sort((left, right) => left - right);
  // Only the first can be the current epoch of this store, and only the last that of the cluster.
  if (kept.length > 2) kept.splice(1, kept.length - 2);
  const next = new Uint8Array(HEAD_BYTES + kept.length * RECORD_BYTES);
  putU53(next, 0, ended);
  for (const [position, epoch] of kept.entries()) {
    const at = HEAD_BYTES + position * RECORD_BYTES;
    putU53(next, at, epoch);
    next.set(extendChain(signing, chainOf(annotation, epoch) ?? START, entry), at + 8);
  }
  return next;
}

/**
 * Returns the epoch whose chain may start at an entry. The controller needs no entry of its own, because it applies
 * the policy.
 */
function startedEpoch({ machine }: Pick<Replica, 'machine'>, { kind, data }: Entry): number | undefined {
  if (machine instanceof ControllerGroup) return machine.config.extensions?.evidenceEpoch;
  const isStart =
    kind === EntryKind.normal && data.length === START_ENTRY_BYTES && data[1] === EntryBody.startChain;
  return isStart ? u53At(data, ENTRY_HEAD_BYTES) : undefined;
}
