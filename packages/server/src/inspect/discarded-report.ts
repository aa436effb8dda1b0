import { requireIdentity } from '@flotilla/storage';
import { discardedFrameFiles, readDiscardedFrame } from '@flotilla/storage/internal/discarded-frames';
import { type EntryReport, partsOf } from './entry-report.ts';

interface BatchReport {
  readonly gid: number;
  /** The entries may be wrong or missing. */
  readonly isCorrupt: boolean;
  readonly entries: readonly EntryReport[];
}

export interface DiscardedReport {
  readonly file: string;
  /** Undefined if the list of the commit's contents is unreadable. */
  readonly batches: readonly BatchReport[] | undefined;
}

/** Describes the copies of discarded commits in a data directory. Its store may be running. */
export async function* discardedReports(directory: string): AsyncGenerator<DiscardedReport> {
  await requireIdentity(directory);
  for (const file of discardedFrameFiles(directory)) {
    const batches = readDiscardedFrame(file)?.map(({ group, isCorrupt, entries }) => ({
      gid: group.gid,
      isCorrupt,
      entries: entries.map((entry) => {
        const { index, term, data } = entry;
        return { index, term, bytes: data.length, parts: partsOf(group, entry), damage: undefined };
      }),
    }));
    yield { file, batches };
  }
}
