import { isCount } from '@flotilla/base';
import { BackupError, corruptFile } from '../backup-error.ts';
import type { ArchiveStore } from '../ports.ts';
import { callStore, readJson, writeJson } from '../store-io.ts';
import type { Entry } from './record.ts';
import { clusterName } from './record-file.ts';

/**
 * Reads the notes of version 0.6.0 as records. That version reuses their names, so their contents are their tags.
 *
 *   demotions/CLUSTER.json            the time of the last point, and a checksum of its positions
 *   demotions/CLUSTER-promoted.json   the ID of the standby that has taken over from that point
 */

const DIRECTORY = 'demotions';

function nameOf(clusterId: string, kind: 'demotion' | 'takeover'): string {
  return `${DIRECTORY}/${clusterName(clusterId)}${kind === 'takeover' ? '-promoted' : ''}.json`;
}

function parseNote(name: string, kind: Entry['kind'], note: unknown, demotion: Entry | undefined): Entry {
  const { time, sha256, clusterId } = (note ?? {}) as Readonly<Record<string, unknown>>;
  if (kind === 'demotion' && typeof time === 'number' && isCount(time) && typeof sha256 === 'string')
    return { name, kind, tag: `${time}`, time, predecessors: [], point: { time }, positionsSha256: sha256 };
  if (kind !== 'takeover' || typeof clusterId !== 'string') throw corruptFile(name, 'a field is missing');
  return {
    name,
    kind,
    tag: clusterId,
    time: demotion?.time,
    predecessors: demotion === undefined ? [] : [demotion.tag],
    successorId: clusterId,
    isExplicit: false,
  };
}

export async function readNotes(store: ArchiveStore, clusterId: string): Promise<Entry[]> {
  const files = await callStore('list the demotions', () => store.files(DIRECTORY));
  const entries: Entry[] = [];
  for (const kind of ['demotion', 'takeover'] as const) {
    const name = nameOf(clusterId, kind);
    if (!files.some((file) => file.name === name)) continue;
    try {
      entries.push(parseNote(name, kind, await readJson(store, name), entries[0]));
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      entries.push({ name, kind, tag: kind, time: undefined, problem: error.message });
    }
  }
  return entries;
}

/** A standby migrates before its primary. Without this note, an undo of 0.6.0 would open a second primary. */
export async function notePromotion(
  store: ArchiveStore,
  clusterId: string,
  last: readonly Entry[],
  successorId: string,
): Promise<void> {
  if (last.some(({ name }) => name === nameOf(clusterId, 'demotion')))
    await writeJson(store, nameOf(clusterId, 'takeover'), { clusterId: successorId });
}
