import { resolveImport, type SourceFile } from './source-rules.ts';
import type { Violation } from './violation.ts';

/** Finds files that load each other. Unlike the rule `no-cycle` of oxlint, it follows dynamic imports. */
export function checkCycles(files: readonly SourceFile[]): readonly Violation[] {
  const unvisited = new Map(files.map((file) => [file.path, file]));
  const violations: Violation[] = [];
  const visit = (path: string, importers: readonly string[]): void => {
    const file = unvisited.get(path);
    if (file === undefined) return;
    unvisited.delete(path);
    const chain = [...importers, path];
    for (const { specifier, isTypeOnly, line } of file.imports) {
      if (isTypeOnly || !specifier.startsWith('.')) continue;
      const target = resolveImport(file, specifier);
      if (!chain.includes(target)) visit(target, chain);
      else {
        const rule = `an import cycle: ${[...chain.slice(chain.indexOf(target)), target].join(' > ')}`;
        const advice = 'Pass the value as an argument, or move it to a file that both can import';
        violations.push({ file: path, line, rule, advice });
      }
    }
  };
  for (const { path } of files) visit(path, []);
  return violations;
}
