import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../test/support/process/resources.ts';
import { installPeers, PEERS } from '../lib/external.ts';
import { processorMsWithChildren } from '../lib/vitals.ts';
import { loadOnce } from '../slices/data-set.ts';
import { startProcesses } from '../slices/processes.ts';
import type { Subject } from '../slices/subject.ts';
import { Postgres } from './postgres-cluster.ts';
import type { TrackerWorkload } from './tracker.ts';
import type { Workload } from './workloads.ts';

const SCRIPT = join(PEERS, 'postgres.ts');

export async function postgresSubject(
  { customers, callers, processes }: Readonly<Record<'customers' | 'callers' | 'processes', number>>,
  hasIssues: boolean,
  parent: string,
): Promise<Subject> {
  const installed = new Postgres(processes * callers);
  installPeers();
  const settings = { customers, pool: callers };
  const data = join(
    parent,
    `postgres-${installed.version}-service-${customers}${hasIssues ? '-issues' : ''}`,
  );
  await loadOnce(data, async () => {
    // The server's user may have no access to `data`.
    const directory = temporaryDirectory();
    {
      await using running = new AsyncDisposableStack();
      const { port } = await installed.create(directory, running);
      const { generator } = await startProcesses(SCRIPT, { ...settings, port }, 1, running);
      const loads: (Workload | TrackerWorkload)[] = hasIssues ? ['load', 'load-issues'] : ['load'];
      for (const workload of loads) await generator.run({ workload, callers: 1, seconds: 0, operations: 1 });
    }
    cpSync(directory, data, { recursive: true });
  });
  return {
    name: `PostgreSQL ${installed.version}`,
    data,
    async start(directory, running) {
      const { port, pids } = await installed.start(directory, running);
      const generators = await startProcesses(SCRIPT, { ...settings, port }, processes, running);
      return { serverPids: pids, serverMsOf: processorMsWithChildren, ...generators };
    },
  };
}
