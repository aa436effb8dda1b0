import { BaseSequencer, type TestSpecification } from 'vitest/node';

/**
 * Files that take a minute or more, the slowest first. vitest knows that of files which it has run before; on a fresh
 * clone it begins with the largest, and at the end one worker would be busy with one of these while the others wait.
 */
const slow = [
  'process/dev',
  'process/kubernetes',
  'process/examples',
  'process/inspect',
  'process/members',
  'src/cluster.integration.sim',
  'model/model.integration.io',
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
