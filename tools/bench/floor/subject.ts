import { join } from 'node:path';
import { freePorts, temporaryDirectory } from '../../../test/support/process/resources.ts';
import { Running } from '../../../test/support/process/running.ts';
import { LoadGenerator } from '../slices/generator.ts';
import { ports, type Subject } from '../slices/subject.ts';
import type { ReplaySettings } from '../ycsb/replay.ts';

/** Shows what Node.js, ws and the disk cost if every operation takes one request and every write is synced on a quorum. */
export function floorSubject({ keys, connections }: ReplaySettings): Subject {
  return {
    name: 'ws floor',
    data: temporaryDirectory(),
    async start(directory, running) {
      const startMember = async (...own: number[]): Promise<number> => {
        const args = [
          join(import.meta.dirname, 'member.ts'),
          join(directory, `${own[0]}.log`),
          ...own.map(String),
        ];
        const member = new Running(args, { file: process.execPath });
        running.defer(async () => void (await member.stop()));
        await member.line(/^ready$/);
        return member.pid;
      };
      const port = await freePorts(3, ports.measuring);
      const followers = await Promise.all([startMember(port + 1), startMember(port + 2)]);
      const leader = await startMember(port, port + 1, port + 2);
      const generator = await LoadGenerator.startScript(join(import.meta.dirname, 'generator.ts'), {
        keys,
        connections,
        port,
      });
      return { serverPids: [leader, ...followers], generator: running.use(generator) };
    },
  };
}
