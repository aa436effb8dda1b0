import {
  DecodeError,
  type RaftId,
  type Reader,
  type StoreId,
  utf8Decode,
  utf8Encode,
  type Writer,
} from '@flotilla/base';
import { limits } from '../limits.ts';

export interface ReplicaPlace {
  readonly raftId: RaftId;
  readonly storeId: StoreId;
  readonly storeIncarnation: string;
}

export function sameReplica(left: ReplicaPlace, right: ReplicaPlace | undefined): boolean {
  return (
    left.raftId === right?.raftId &&
    left.storeId === right.storeId &&
    left.storeIncarnation === right.storeIncarnation
  );
}

export function sameReplicas(left: readonly ReplicaPlace[], right: readonly ReplicaPlace[]): boolean {
  if (left === right) return true;
  return left.length === right.length && left.every((replica, at) => sameReplica(replica, right[at]));
}

export function writeReplica(out: Writer, replica: ReplicaPlace): void {
  out.u53(replica.raftId);
  out.bytes16(utf8Encode(replica.storeId));
  out.bytes16(utf8Encode(replica.storeIncarnation));
}

export function readReplica(from: Reader): ReplicaPlace {
  return {
    raftId: from.u53(),
    storeId: utf8Decode(from.bytes16(64)),
    storeIncarnation: utf8Decode(from.bytes16(64)),
  };
}

export function writeReplicas(out: Writer, replicas: readonly ReplicaPlace[]): void {
  out.u8(replicas.length);
  for (const replica of replicas) writeReplica(out, replica);
}

export function readReplicas(from: Reader): ReplicaPlace[] {
  const count = from.u8();
  if (count > 4 * limits.replicasPerGroup) throw new DecodeError(`${count} replicas in one group`);
  const replicas: ReplicaPlace[] = [];
  for (let at = 0; at < count; at++) replicas.push(readReplica(from));
  return replicas;
}
