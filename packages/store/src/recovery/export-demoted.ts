import { Writer } from '@flotilla/base';
import type { DataGroup } from '@flotilla/kv';
import {
  beginEntry,
  EntryBody,
  emptyCommand,
  features,
  Op,
  SESSION_BYTES,
  shardField,
  writeBatchHead,
  writeCommand,
} from '@flotilla/wire';
import { StandbyStep, standbyRequest } from '@flotilla/wire/internal/standby';

/** Returns entries that reopen the demoted shards of a group. A closed shard would not install its committed intents. */
export function reopeningEntries(machine: DataGroup): Uint8Array[] {
  return [...machine.shards()].flatMap((status) => {
    const marker = machine.standby(status.shard);
    if (marker?.role !== 'demoted') return [];
    const value = standbyRequest.encode({
      step: StandbyStep.claim,
      claim: marker.claim + 1,
      ifClaim: marker.claim,
      role: 'primary',
      sourceClusterId: '',
    });
    const out = new Writer();
    beginEntry(out, EntryBody.clientBatch, 1, features.standby);
    writeBatchHead(out, { session: new Uint8Array(SESSION_BYTES), floor: 0 });
    writeCommand(out, {
      ...emptyCommand(),
      op: Op.restore,
      shard: shardField(status),
      epoch: status.epoch,
      value,
    });
    return [out.take()];
  });
}
