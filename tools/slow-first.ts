import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Files that take about a minute or more, slowest first. Without cached timings, vitest orders files by size, and
 * one of these could run last while the other workers are idle.
 */
const slow = [
  'src/cluster.integration.sim',
  'process/deployment/install',
  'process/commands/dev',
  'process/deployment/kubernetes',
  'process/backup/restore',
  'process/backup/recover',
  'process/commands/commands',
  'process/membership/members',
  'process/sharding/moves',
  'src/shrink.integration.sim',
  'models/model.integration.io',
  'mutants/system.integration.io',
  'crash-images/crash-images.integration.io',
];

function rank({ moduleId }: TestSpecification): number {
  const at = slow.findIndex((name) => moduleId.endsWith(`${name}.test.ts`));
  return at < 0 ? slow.length : at;
}

export class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    // vitest then splits the list by `groupOrder`, keeping this order within each group.
    return sorted.sort((left, right) => rank(left) - rank(right));
  }
}
