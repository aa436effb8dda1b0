import { DecodeError, isCount, type Reader, type Retry, type Writer } from '@flotilla/base';
import type { ControlCodec, ControlValue } from '@flotilla/ports';
import type { AdminFailure, ChangeResult } from '@flotilla/wire';

/** Why a command was refused. A refusal changes nothing. */
export type RefusalCode =
  /** The bytes are not a command of this entry format. */
  | 'bad-request'
  /** The request id belongs to another command. */
  | 'request-id-reused'
  | 'not-founded'
  /** The cluster already exists with a different ID or shard count. */
  | 'other-cluster'
  | 'unknown-store'
  /** The registration conflicts with, or is older than, the store's current record. */
  | 'stale-store'
  /** A store has not raised its storage format to the one that the cluster requires. */
  | 'format-not-raised'
  /** The cluster format cannot be raised now. */
  | 'upgrade-blocked'
  /** The group exists on other stores. */
  | 'group-exists'
  /** Too few, too many or duplicate replicas. */
  | 'bad-replicas'
  /** The cluster has the maximum number of stores or groups. */
  | 'limit-reached'
  /** Something may still refer to the destination of cold values. */
  | 'destination-in-use'
  /** The store is draining and accepts no new replicas. */
  | 'store-draining'
  /** Another replica of the group is being replaced. */
  | 'change-open'
  /** Too few stores would remain to hold the replicas. */
  | 'too-few-stores'
  /** The change would violate a placement policy. */
  | 'placement-violated'
  /** No store is in the region. */
  | 'unknown-region'
  /** The store holds replicas or is the target of a replacement. */
  | 'store-in-use'
  /** Only one store compacts at a time. */
  | 'compaction-running'
  /** A doubling names a shard count that the cluster has never had. */
  | 'wrong-shard-count'
  /** Moves and a doubling exclude each other. */
  | 'moves-open'
  | 'doubling-open'
  /** The command is for clusters with the other shard layout. */
  | 'wrong-layout'
  /** Only one key range splits at a time. */
  | 'split-open'
  /** The rule does not suit the shard, or the state of the cluster forbids the split until an operator acts. */
  | 'cannot-split'
  /** A prefix can be placed once shards have split at its bounds. The message describes the whole change. */
  | 'needs-splits'
  | 'user-exists'
  | 'role-exists'
  | 'unknown-user'
  | 'unknown-role'
  | 'role-in-use'
  /** The token or certificate belongs to another user. */
  | 'credential-in-use'
  /** A revocation names something that was not granted. */
  | 'not-granted'
  /** No admin could connect after the change. */
  | 'last-admin'
  | 'unknown-group'
  | 'unknown-shard'
  /** No such move is open. */
  | 'unknown-move'
  /** The group is leaving, so it can neither receive nor keep shards. */
  | 'group-leaving'
  /** No group would remain to hold the shards. */
  | 'no-group-left';

export type ControllerResponse = ({ readonly ok: true } & Omit<ChangeResult, 'plan'>) | ControllerRefusal;

export interface ControllerRefusal extends AdminFailure {
  readonly code: RefusalCode;
}

/** Longer messages are truncated with an ellipsis. The wire limit is 4,096. */
const MESSAGE_LENGTH_MAX = 4000;

export function truncate(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  // Truncation may split a surrogate pair, and a lone surrogate does not round-trip through UTF-8.
  return `${text.slice(0, lengthMax - 1)}`.toWellFormed().concat('…');
}

export function refusal(code: RefusalCode, message: string, retry: Retry = 'never'): ControllerRefusal {
  return { ok: false, code, message: truncate(message, MESSAGE_LENGTH_MAX), retry };
}

export function success(configNumber: number, changed: boolean, message: string): ControllerResponse {
  return { ok: true, configNumber, changed, message: truncate(message, MESSAGE_LENGTH_MAX) };
}

export function encodeControllerResponse(codec: ControlCodec, response: ControllerResponse): Uint8Array {
  return codec.encode({ ...response });
}

const retries: readonly Retry[] = ['never', 'refresh-route', 'backoff'];

/** Decodes a response written by `apply`. Throws `DecodeError`. */
export function decodeControllerResponse(codec: ControlCodec, bytes: Uint8Array): ControllerResponse {
  const value = codec.decode(bytes);
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
    const from = value as { readonly [key: string]: ControlValue };
    const { ok, configNumber, changed, code, message, retry } = from;
    if (typeof message === 'string') {
      if (ok === true && typeof configNumber === 'number' && isCount(configNumber)) {
        return { ok, configNumber, changed: changed === true, message };
      }
      const kind = retries.find((each) => each === retry);
      if (ok === false && typeof code === 'string' && kind !== undefined) {
        return { ok, code: code as RefusalCode, message, retry: kind };
      }
    }
  }
  throw new DecodeError('invalid controller response');
}

/**
 * Encodes a response for storage. Stored responses have their own encoding, because the control codec's output is
 * not canonical.
 */
export function writeResponse(out: Writer, response: ControllerResponse): void {
  out.bool(response.ok);
  out.text(response.message);
  if (response.ok) {
    out.u53(response.configNumber);
    out.bool(response.changed);
  } else {
    out.text(response.code);
    out.u8(retries.indexOf(response.retry));
  }
}

export function readResponse(from: Reader): ControllerResponse {
  const ok = from.bool();
  const message = from.text(4 * MESSAGE_LENGTH_MAX);
  if (ok) return { ok, message, configNumber: from.u53(), changed: from.bool() };
  const code = from.text(64) as RefusalCode;
  const retry = retries[from.u8()];
  if (retry === undefined) throw new DecodeError('stored refusal has an invalid retry kind');
  return { ok, code, message, retry };
}
