import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { API, type Project } from 'typescript/sync';
import type { Checkout } from '../../support/process/checkout.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';

/** Opens the files in the TypeScript compiler, with the settings of the checkout. */
export function withProject<T>(
  { root }: Checkout,
  files: readonly string[],
  use: (project: Project) => T,
): T {
  const path = join(temporaryDirectory(), 'tsconfig.json');
  const config = {
    extends: join(root, 'tsconfig.base.json'),
    compilerOptions: {
      lib: ['es2024', 'esnext.disposable'],
      types: ['node'],
      typeRoots: [join(root, 'node_modules/@types')],
      noEmit: true,
      skipLibCheck: false,
    },
    files,
  };
  writeFileSync(path, JSON.stringify(config));
  const api = new API({ cwd: root });
  try {
    const [project] = api.createSnapshot({ openProjects: [path] }).getProjects();
    return use(must(project, 'a TypeScript project'));
  } finally {
    api.close();
  }
}
