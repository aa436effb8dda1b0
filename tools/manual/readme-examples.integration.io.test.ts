// Type-checks the examples in the packages' READMEs against the sources.
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { snippetsOf } from '../tidy/doc-snippets.ts';

const root = join(import.meta.dirname, '..', '..');

/** Compiles each example as a module of its own. Returns the errors, with the lines of the documents. */
function typeErrors(documents: ReadonlyMap<string, string>): string[] {
  const cwd = mkdtempSync(join(tmpdir(), 'flotilla-readme-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(join(root, 'packages'), join(cwd, 'node_modules', '@flotilla'));
  for (const [path, text] of documents) {
    mkdirSync(join(cwd, path), { recursive: true });
    for (const language of ['ts', 'js'])
      for (const { line, code } of snippetsOf(text, language))
        writeFileSync(join(cwd, path, `${line}.m${language}`), '\n'.repeat(line) + code);
  }
  const compilerOptions = {
    typeRoots: [join(root, 'node_modules', '@types')],
    incremental: false,
    tsBuildInfoFile: null,
    // An example may end with a value for the reader to use.
    noUnusedLocals: false,
  };
  const settings = { extends: join(root, 'tsconfig.test.json'), compilerOptions, include: ['**/*'] };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify(settings));
  const tsc = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const { stdout } = spawnSync(process.execPath, [tsc, '--checkers', '1'], { cwd, encoding: 'utf8' });
  return (stdout.match(/^\S.*/gm) ?? []).map((error) => error.replace(/\/\d+\.m[jt]s\((\d+),\d+\)/, ':$1'));
}

test("the examples in the packages' READMEs compile, unlike a planted mistake", () => {
  const paths = globSync('packages/*/README.md', { cwd: root });
  const documents = new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]));
  const client = documents.get('packages/client/README.md') ?? '';
  const line = client.split('\n').findIndex((text) => text.includes('db.put(')) + 1;
  documents.set('planted.md', client.replace('db.put(', 'db.store('));
  expect(typeErrors(documents)).toEqual([
    expect.stringMatching(`^planted.md:${line}: .*'store' does not exist`),
  ]);
});
