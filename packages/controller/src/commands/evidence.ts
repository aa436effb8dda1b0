import type { StoreId } from '@flotilla/base';
import {
  type ClusterConfig,
  type controlFields,
  evidenceLimits,
  features,
  KEY_BYTES,
  provenFaulty,
  type StoreRecord,
} from '@flotilla/wire';
import { controllerLimits } from '../format.ts';
import { type Decision, refused, unchanged } from './decision.ts';
import * as field from './fields.ts';
import type { CommandSpecs } from './spec.ts';

/** Only the controller's leader proposes these commands, after it has checked their origin or their signatures. */

interface Incarnation {
  readonly storeId: StoreId;
  readonly incarnation: string;
}

interface RegisterKeyCommand extends Incarnation {
  readonly kind: 'registerKey';
  readonly publicKey: Uint8Array;
}

interface RecordProofCommand extends Incarnation {
  readonly kind: 'recordProof';
  readonly proof: Uint8Array;
  /** The config holds a proof against this incarnation that does not verify. */
  readonly isReplacement: boolean;
}

export type EvidenceCommand = RegisterKeyCommand | RecordProofCommand;

const incarnationFields = {
  storeId: field.storeId,
  incarnation: field.text(controllerLimits.incarnationBytes, 1),
};

function bytes(min: number, max: number): controlFields.Validator<Uint8Array> {
  return (value, where) => {
    if (value instanceof Uint8Array && value.length >= min && value.length <= max) return value;
    throw field.invalid(where, `${min} to ${max} bytes`);
  };
}

export const evidenceCommands: CommandSpecs<EvidenceCommand> = {
  registerKey: {
    since: features.evidence,
    read: field.all({ ...incarnationFields, publicKey: bytes(KEY_BYTES, KEY_BYTES) }),
    decide: ({ config }, command) => registerKey(config, command),
  },
  recordProof: {
    since: features.evidence,
    read: field.all({
      ...incarnationFields,
      proof: bytes(1, evidenceLimits.proofBytes),
      isReplacement: field.flag,
    }),
    decide: ({ config }, command) => recordProof(config, command),
  },
};

function find(
  stores: readonly StoreRecord[],
  { storeId, incarnation }: Incarnation,
): StoreRecord | undefined {
  return stores.find((store) => store.storeId === storeId && store.incarnation === incarnation);
}

/**
 * Records the public key of a store. A key cannot be replaced while evidence is on. Otherwise a store could disown a
 * proof before it is recorded.
 */
function registerKey(config: ClusterConfig, command: RegisterKeyCommand): Decision {
  const known = find(config.stores, command);
  if (config.policy.evidence !== true || known === undefined || known.publicKey !== undefined)
    return unchanged(`store ${command.storeId} needs no key`);
  const cause = `register the key of store ${command.storeId}`;
  const publicKey = command.publicKey.toHex();
  const stores = config.stores.map((store) => (store === known ? { ...store, publicKey } : store));
  return { kind: 'changed', cause, message: cause, stores };
}

/** Keeps one proof per incarnation. At the limit, it replaces the oldest one against an incarnation that has left. */
function recordProof(config: ClusterConfig, command: RecordProofCommand): Decision {
  const { storeId, incarnation } = command;
  const isRecorded = !command.isReplacement && find(provenFaulty(config), command) !== undefined;
  if (find(config.stores, command) === undefined || isRecorded)
    return unchanged(`no proof against store ${storeId} is needed`);
  let kept = (config.extensions?.proofs ?? []).filter(
    (proof) => proof.storeId !== storeId || proof.incarnation !== incarnation,
  );
  if (kept.length >= evidenceLimits.proofs) {
    const oldest = kept.findIndex((proof) => find(config.stores, proof) === undefined);
    if (oldest < 0) return refused('limit-reached', `a config holds at most ${evidenceLimits.proofs} proofs`);
    kept = kept.toSpliced(oldest, 1);
  }
  const cause = `record a proof against store ${storeId}`;
  const proofs = [...kept, { storeId, incarnation, proof: command.proof.toHex() }];
  return { kind: 'changed', cause, message: cause, extensions: { proofs } };
}
