import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Db } from '@flotilla/client';
import { vi } from 'vitest';
import { connector } from '../../../packages/cli/src/framework/connect.ts';
import { inputOf, type RunResult, runInProcess } from '../../../packages/cli/src/testing/run-in-process.ts';
import { ClusterFixture, TWO_GROUPS } from '../../support/store/cluster.ts';

/** Runs a command line whose words have no spaces. The word FILE becomes a file with the input, which is otherwise piped. DIR becomes a directory. */
export type Run = (line: string, ...input: string[]) => Promise<RunResult>;

export function withCommands(body: (db: Db, run: Run) => Promise<void>): Promise<void> {
  return ClusterFixture.start({ shardCount: 4, groups: TWO_GROUPS }).drive(async (cluster) => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-collections-'));
    const file = join(directory, 'rows');
    using _ = vi.spyOn(connector, 'open').mockImplementation(() => cluster.connect());
    try {
      await body(await cluster.connect(), async (line, ...input) => {
        if (line.includes('FILE')) await writeFile(file, `${input.join('\n')}\n`);
        const args = line
          .split(' ')
          .map((word) => (word === 'FILE' ? file : word === 'DIR' ? join(directory, 'backups') : word));
        return runInProcess(args, { stdin: inputOf(input) });
      });
    } finally {
      await rm(directory, { recursive: true });
    }
  });
}

export async function contentsOf(db: Db, prefix = ''): Promise<Record<string, string>> {
  const records = await Array.fromAsync(db.scan({ prefix }));
  return Object.fromEntries(records.map((record) => [record.key, record.text()]));
}
