// The facts about a source file that the rules need, collected in one pass over its syntax tree.
import {
  type AssignmentExpression,
  type BinaryExpression,
  type Node,
  type PrivateInExpression,
  parseSync,
  Visitor,
} from 'oxc-parser';

export interface ImportOf {
  readonly specifier: string;
  /** The import is erased, so it loads nothing. */
  readonly isTypeOnly: boolean;
  readonly line: number;
}

interface Usage {
  /**
   * A reference (`Date.now`, `new Date`) or a construct: `<async>`, `<await>`, `<enum>`, `<export default>`,
   * `<deprecated export>`.
   */
  readonly what: string;
  readonly line: number;
}

/** A binary operation or an assignment. The operands are source text. */
export interface Operation {
  readonly left: string;
  readonly operator: string;
  readonly right: string;
  readonly line: number;
}

export interface Syntax {
  /** Includes re-exports, type imports and dynamic imports of a literal. */
  readonly imports: readonly ImportOf[];
  readonly usages: readonly Usage[];
  readonly operations: readonly Operation[];
}

/** `a.b.c` for such a chain; empty for any other expression. */
function dottedName(node: Node): string {
  if (node.type === 'Identifier') return node.name;
  if (node.type !== 'MemberExpression' || node.computed) return '';
  const object = dottedName(node.object);
  return object === '' ? '' : `${object}.${node.property.name}`;
}

function isTypeOnly(node: Node): boolean {
  if ('importKind' in node) return node.importKind === 'type';
  return 'exportKind' in node ? node.exportKind === 'type' : node.type === 'TSImportType';
}

export function parseSyntax(path: string, text: string): Syntax {
  const { program, comments, errors } = parseSync(path, text, { sourceType: 'module' });
  if (errors[0] !== undefined) throw new SyntaxError(`${path}: ${errors[0].message}`);
  const lineStarts = [0, ...[...text.matchAll(/\n/g)].map(({ index }) => index + 1)];
  const lineOf = (node: Node): number => lineStarts.findLastIndex((start) => start <= node.start) + 1;
  const imports: ImportOf[] = [];
  const usages: Usage[] = [];
  const operations: Operation[] = [];
  const memberNames = new Set<Node>();

  const use = (what: string, node: Node): void => {
    usages.push({ what, line: lineOf(node) });
  };
  const onImport = (node: Node & { readonly source: Node | null }): void => {
    const { source } = node;
    if (source?.type !== 'Literal') return;
    imports.push({ specifier: String(source.value), isTypeOnly: isTypeOnly(node), line: lineOf(source) });
  };
  const deprecations = comments.filter(({ value }) => value.includes('@deprecated'));
  const onExport = (node: Node): void => {
    if (deprecations.some(({ end }) => end <= node.start && text.slice(end, node.start).trim() === '')) {
      use('<deprecated export>', node);
    }
  };
  const onFunction = (node: Node & { readonly async: boolean }): void => {
    if (node.async) use('<async>', node);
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
    ExportNamedDeclaration(node) {
      onImport(node);
      onExport(node);
    },
    FunctionDeclaration: onFunction,
    FunctionExpression: onFunction,
    ArrowFunctionExpression: onFunction,
    AwaitExpression: (node) => use('<await>', node),
    ForOfStatement(node) {
      if (node.await) use('<await>', node);
    },
    VariableDeclaration(node) {
      if (node.kind === 'await using') use('<await>', node);
    },
    TSEnumDeclaration: (node) => use('<enum>', node),
    ExportDefaultDeclaration: (node) => use('<export default>', node),
    ExportSpecifier(node) {
      onExport(node);
      if (dottedName(node.exported) === 'default') use('<export default>', node);
    },
    NewExpression: (node) => use(`new ${dottedName(node.callee)}`, node),
    MemberExpression(node) {
      if (!node.computed) memberNames.add(node.property);
      use(dottedName(node), node);
    },
    Identifier(node) {
      if (!memberNames.has(node)) use(node.name, node);
    },
  }).visit(program);
  return { imports, usages, operations };
}
