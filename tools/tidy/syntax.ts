// The facts about a source file that the rules need, collected in one pass over its syntax tree.
import {
  type AssignmentExpression,
  type BinaryExpression,
  type Node,
  type PrivateInExpression,
  parseSync,
  Visitor,
} from 'oxc-parser';

interface Import {
  readonly specifier: string;
  readonly line: number;
}

/** A binary operation or an assignment. The operands are source text. */
export interface Operation {
  readonly left: string;
  readonly operator: string;
  readonly right: string;
  readonly line: number;
}

export interface SourceFile {
  /** Relative to the repository root, with forward slashes. */
  readonly path: string;
  /** Includes re-exports, type imports and dynamic imports of a literal. */
  readonly imports: readonly Import[];
  readonly operations: readonly Operation[];
}

export function sourceFile(path: string, text: string): SourceFile {
  const { program, errors } = parseSync(path, text, { sourceType: 'module' });
  if (errors[0] !== undefined) throw new SyntaxError(`${path}: ${errors[0].message}`);
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const lineOf = (node: Node): number => lineStarts.findLastIndex((start) => start <= node.start) + 1;
  const imports: Import[] = [];
  const operations: Operation[] = [];

  const onImport = ({ source }: { readonly source: Node | null }): void => {
    if (source?.type === 'Literal') imports.push({ specifier: String(source.value), line: lineOf(source) });
  };
  const textOf = ({ start, end }: Node): string => text.slice(start, end);
  const onOperation = (node: AssignmentExpression | BinaryExpression | PrivateInExpression): void => {
    const { left, operator, right } = node;
    operations.push({ left: textOf(left), operator, right: textOf(right), line: lineOf(node) });
  };
  new Visitor({
    AssignmentExpression: onOperation,
    BinaryExpression: onOperation,
    ImportDeclaration: onImport,
    ImportExpression: onImport,
    TSImportType: onImport,
    ExportAllDeclaration: onImport,
    ExportNamedDeclaration: onImport,
  }).visit(program);
  return { path, imports, operations };
}
