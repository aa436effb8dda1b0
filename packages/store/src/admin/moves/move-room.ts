import { IncomingData, type StoreDisk, type StoreId } from '@flotilla/base';
import { homeOf, type Preview } from '@flotilla/controller';
import { namedReplicas } from '@flotilla/wire';
import type { StoreReport } from '../status/report.ts';
import { shardReports } from './move-plan.ts';

/** Describes a store that lacks the space for the shards that a change sends to it. Unfinished earlier moves count too. */
export function moveShortage(
  { moves, after }: Pick<Preview, 'moves' | 'after'>,
  reports: ReadonlyMap<StoreId, StoreReport>,
): string | undefined {
  const sizes = shardReports(reports);
  const added = new Set(moves.map(({ shard }) => shard));
  const places = new Map(after.groups.map((group) => [group.gid, namedReplicas(group)]));
  const copies = after.shards
    .map((record, shard) => ({ shard, record, bytes: sizes.get(shard)?.bytes ?? 0 }))
    .filter(({ record, bytes }) => bytes > 0 && homeOf(record) !== record.owner)
    .sort((left, right) => right.bytes - left.bytes);
  const incoming = new IncomingData();
  const localCopies = new Map<StoreId, number>();
  const receivers = new Map<StoreId, StoreDisk>();
  for (const { shard, record, bytes } of copies) {
    for (const { storeId } of places.get(homeOf(record)) ?? []) {
      const report = reports.get(storeId);
      if (report === undefined) continue;
      const disk = { ...report.vitals, storeId };
      if (added.has(shard)) receivers.set(storeId, disk);
      // A store of both groups deletes its old copy after each move, so only concurrent moves need space.
      if (places.get(record.owner)?.some((place) => place.storeId === storeId)) {
        const count = localCopies.get(storeId) ?? 0;
        if (count >= after.policy.movesPerStore) continue;
        localCopies.set(storeId, count + 1);
      }
      incoming.add(disk, bytes);
    }
  }
  const full = [...receivers.values()].find((disk) => !incoming.hasRoom(disk));
  return full && incoming.noRoomText(full);
}
