import { IncomingData, type StoreDisk, type StoreId } from '@flotilla/base';
import { groupOf, homeOf, type Preview } from '@flotilla/controller';
import { hostTuning } from '@flotilla/host';
import { namedReplicas } from '@flotilla/wire';
import { shardReports } from '../admin/moves/move-plan.ts';
import type { StoreReport } from '../admin/status/report.ts';

/**
 * Checks an operator's change, which may use more space than automatic balancing. Shards arrive as writes, so a store
 * only has to keep accepting those. A store that is already full does not prevent a change that frees space where it
 * is short, unless its data grows or a receiving group needs it for a quorum. Any other store is checked, because a
 * second copy of a shard could fill it.
 */
export function requestedMoveShortage(
  change: Pick<Preview, 'moves' | 'after'>,
  reports: ReadonlyMap<StoreId, StoreReport>,
): string | undefined {
  const sizes = shardReports(reports);
  const growth = new Map<StoreId, number>();
  const grow = (gid: number, bytes: number): void => {
    const group = groupOf(change.after, gid);
    for (const { storeId } of group ? namedReplicas(group) : [])
      growth.set(storeId, (growth.get(storeId) ?? 0) + bytes);
  };
  for (const { shard, from, to } of change.moves) {
    const bytes = sizes.get(shard)?.bytes ?? 0;
    grow(from, -bytes);
    grow(to, bytes);
  }
  const freesFullStore = [...reports].some(
    ([storeId, { vitals }]) => vitals.diskRoom !== 'enough' && (growth.get(storeId) ?? 0) < 0,
  );
  const isFull = (storeId: StoreId): boolean => reports.get(storeId)?.vitals.diskRoom === 'none';
  const cannotWrite = (storeId: StoreId): boolean => isFull(storeId) || !reports.has(storeId);
  const targets = new Set(change.moves.map(({ to }) => to));
  const targetsAcceptWrites = change.after.groups
    .filter(({ gid }) => targets.has(gid))
    .every(
      ({ replicas }) => 2 * replicas.filter(({ storeId }) => cannotWrite(storeId)).length < replicas.length,
    );
  const exemptsFullStores = freesFullStore && targetsAcceptWrites;
  const isChecked = (storeId: StoreId): boolean =>
    !exemptsFullStores || !isFull(storeId) || (growth.get(storeId) ?? 0) > 0;
  return moveShortage(change, reports, hostTuning.diskFullBytes, isChecked);
}

/** Describes a store that lacks the space for the shards that a change sends to it. Unfinished earlier moves count too. */
export function moveShortage(
  { moves, after }: Pick<Preview, 'moves' | 'after'>,
  reports: ReadonlyMap<StoreId, StoreReport>,
  reserveBytes: number = hostTuning.diskLowBytes,
  isChecked: (storeId: StoreId) => boolean = () => true,
): string | undefined {
  const sizes = shardReports(reports);
  const added = new Set(moves.map(({ shard }) => shard));
  const places = new Map(after.groups.map((group) => [group.gid, namedReplicas(group)]));
  const copies = after.shards
    .map((record, shard) => ({ shard, record, bytes: sizes.get(shard)?.bytes ?? 0 }))
    .filter(({ record, bytes }) => bytes > 0 && homeOf(record) !== record.owner)
    .sort((left, right) => right.bytes - left.bytes);
  const incoming = new IncomingData(reserveBytes);
  const localCopies = new Map<StoreId, number>();
  const receivers = new Map<StoreId, StoreDisk>();
  for (const { shard, record, bytes } of copies) {
    for (const { storeId } of places.get(homeOf(record)) ?? []) {
      const report = reports.get(storeId);
      if (report === undefined) continue;
      const disk = { ...report.vitals, storeId };
      if (added.has(shard) && isChecked(storeId)) receivers.set(storeId, disk);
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
