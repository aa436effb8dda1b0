import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Files that take longest, slowest first. Without cached timings, vitest orders files by size, and
 * one of these could run last while the other workers are idle.
 */
const slow = [
  'src/cluster.integration',
  'scenarios/groups.integration',
  'process/deployment/install',
  'process/faults/chaos',
  'process/guides/guides',
  'process/guides/examples',
  'process/backup/recover',
];

function rank({ moduleId }: TestSpecification): number {
  const at = slow.findIndex((name) => moduleId.endsWith(`${name}.test.ts`));
  return at < 0 ? slow.length : at;
}

export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    // The files of a project stay together, because a worker is reused only for the next file in this list.
    return [...Map.groupBy(sorted, ({ project }) => project).values()].flatMap((group) =>
      group.sort((left, right) => rank(left) - rank(right)),
    );
  }
}
