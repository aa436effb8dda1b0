import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { must } from '@flotilla/base';
import { type Node, parseSync, Visitor } from 'oxc-parser';
import type { Diagnostic } from 'typescript/sync';
import { workingTree } from '../../support/process/checkout.ts';
import { withProject } from '../surface/project.ts';

/**
 * Has the compiler check that each current export can be used as its released declaration. Plain assignability would
 * reject compatible changes and miss others, so the released declarations are rewritten first:
 *
 * - Private members are removed, because they make a class incompatible with every other.
 * - Methods become properties, because the compiler lets a method narrow its parameters.
 * - A reference to an exported class or union means the current one, as it does in a program after an upgrade. These
 *   may gain members and alternatives, and each is checked on its own.
 * - The inherited `hooks` of a Level class become `any`. Their type is invariant in `this`, so it differs for every two classes.
 * - A reference to a class that is not exported becomes `any`, because no program can construct one.
 */

type Kind = 'class' | 'union' | 'list' | 'value' | 'other';

interface DeclarationFile {
  readonly path: string;
  readonly text: string;
  readonly program: ReturnType<typeof parseSync>['program'];
  readonly declared: ReadonlyMap<string, Kind>;
  /** The number of type parameters of each generic class or type alias. */
  readonly arities: ReadonlyMap<string, number>;
  readonly imported: ReadonlySet<string>;
  /** Whether each export is only a type. */
  readonly exported: ReadonlyMap<string, boolean>;
}

/** A declaration, and the entry point that exports it, if any. */
type Resolve = (
  file: DeclarationFile,
  name: string,
) => { kind: Kind; arity: number; entry: string | undefined };

/**
 * Describes each signature that no longer holds. `directory` has the released `files`, among them `NAME.d.cts` for each
 * entry point, and is modified. `sources` has the path of the current source of each entry point.
 */
export function incompatibleSignatures(
  directory: string,
  files: readonly string[],
  sources: Readonly<Record<string, string>>,
): string[] {
  const released = files.map((name) => readDeclarations(join(directory, name)));
  const entries = released.filter((file) => Object.hasOwn(sources, nameOf(file)));
  const resolve: Resolve = (file, name) => {
    const home = file.imported.has(name) ? released.find(({ declared }) => declared.has(name)) : file;
    const candidates = entries.some((each) => each === home)
      ? entries.filter((each) => each === home)
      : entries.filter(({ imported }) => imported.has(name));
    const entry = candidates.find(({ exported }) => exported.has(name));
    return {
      kind: home?.declared.get(name) ?? 'other',
      arity: home?.arities.get(name) ?? 0,
      entry: entry && nameOf(entry),
    };
  };
  const imports = entries.map(
    (entry) => `import type * as ${current(nameOf(entry))} from ${JSON.stringify(sources[nameOf(entry)])};`,
  );
  for (const file of released) writeFileSync(file.path, [rewrite(file, resolve), ...imports].join('\n'));

  const lines = [
    ...imports,
    ...entries.map((entry) => `import type * as ${nameOf(entry)} from './${nameOf(entry)}.cjs';`),
    'type Assignable<From extends To, To> = [From, To];',
    ...entries
      .flatMap((entry) => assertionsOf(entry, resolve))
      .map((each, at) => `export type Check${at} = ${each};`),
  ];
  const check = join(directory, 'check.mts');
  writeFileSync(check, lines.join('\n'));
  const paths = [check, ...released.map(({ path }) => path)];
  return withProject(workingTree, paths, ({ program }) =>
    paths.flatMap((path) =>
      [...program.getSyntacticDiagnostics(path), ...program.getSemanticDiagnostics(path)].map(
        (diagnostic) => `${lineAt(path, diagnostic.pos)}\n${explain(diagnostic)}`,
      ),
    ),
  );
}

const nameOf = ({ path }: DeclarationFile): string => basename(path, '.d.cts');
const current = (entry: string): string => `current_${entry}`;

function assertionsOf(entry: DeclarationFile, resolve: Resolve): string[] {
  return [...entry.exported].flatMap(([name, isType]) => {
    const [before, now] = [`${nameOf(entry)}.${name}`, `${current(nameOf(entry))}.${name}`];
    const { kind, arity } = resolve(entry, name);
    // A distinct literal type stands for each type parameter.
    const args = arity === 0 ? '' : `<${Array.from({ length: arity }, (_, at) => `'T${at}'`).join(', ')}>`;
    if (kind === 'union') return [`Assignable<${before}${args}, ${now}${args}>`];
    // Interfaces are checked where functions accept or return them, which decides the direction.
    if (isType) return kind === 'class' ? [`Assignable<${now}${args}, ${before}${args}>`] : [];
    if (kind === 'list') return [`Assignable<(typeof ${before})[number], (typeof ${now})[number]>`];
    const value = `Assignable<typeof ${now}, typeof ${before}>`;
    if (kind !== 'class') return [value];
    // A constructor may narrow its parameters, like a method.
    const parameters = (type: string): string => `(...args: ConstructorParameters<${type}>) => void`;
    return [value, `Assignable<${parameters(`typeof ${now}`)}, ${parameters(`typeof ${before}`)}>`];
  });
}

function readDeclarations(path: string): DeclarationFile {
  const text = readFileSync(path, 'utf8');
  const { program, module } = parseSync(path, text);
  const nodes = program.body.map((node) =>
    node.type === 'ExportNamedDeclaration' ? node.declaration : node,
  );
  const declared = new Map(nodes.flatMap(declarationsOf));
  const arities = new Map(nodes.flatMap(aritiesOf));
  const imported = module.staticImports.flatMap(({ entries }) =>
    entries.map(({ localName }) => localName.value),
  );
  const exported = program.body.flatMap((node): [string, boolean][] => {
    if (node.type !== 'ExportNamedDeclaration') return [];
    return [
      ...declarationsOf(node.declaration).map(([name, kind]): [string, boolean] => [name, kind === 'other']),
      ...node.specifiers.flatMap(({ exported: id, exportKind }): [string, boolean][] =>
        id.type === 'Identifier' ? [[id.name, exportKind === 'type']] : [],
      ),
    ];
  });
  return { path, text, program, declared, arities, imported: new Set(imported), exported: new Map(exported) };
}

function aritiesOf(node: Node | null): [string, number][] {
  if (node?.type !== 'ClassDeclaration' && node?.type !== 'TSTypeAliasDeclaration') return [];
  return node.id && node.typeParameters ? [[node.id.name, node.typeParameters.params.length]] : [];
}

function declarationsOf(node: Node | null): [string, Kind][] {
  if (node?.type === 'ClassDeclaration' && node.id !== null) return [[node.id.name, 'class']];
  if (node?.type === 'TSDeclareFunction' && node.id !== null) return [[node.id.name, 'value']];
  if (node?.type === 'TSInterfaceDeclaration') return [[node.id.name, 'other']];
  if (node?.type === 'TSTypeAliasDeclaration') {
    const isUnion = ['TSUnionType', 'TSIndexedAccessType'].includes(node.typeAnnotation.type);
    return [[node.id.name, isUnion ? 'union' : 'other']];
  }
  if (node?.type !== 'VariableDeclaration') return [];
  return node.declarations.flatMap(({ id }): [string, Kind][] => {
    if (id.type !== 'Identifier') return [];
    return [[id.name, id.typeAnnotation?.typeAnnotation.type === 'TSTypeOperator' ? 'list' : 'value']];
  });
}

function rewrite(file: DeclarationFile, resolve: Resolve): string {
  const edits: { start: number; end: number; text: string }[] = [];
  const replace = (start: number, end: number, text: string): void => void edits.push({ start, end, text });
  const rewriteMembers = (members: readonly Node[]): void => {
    const names = members.map((member) =>
      'key' in member && member.key ? file.text.slice(member.key.start, member.key.end) : '',
    );
    for (const [at, member] of members.entries()) {
      const isHidden =
        'accessibility' in member && ['private', 'protected'].includes(member.accessibility ?? '');
      if (isHidden || names[at]?.startsWith('#')) {
        replace(member.start, member.end, '');
        continue;
      }
      const isMethod = member.type === 'TSMethodSignature' || member.type === 'MethodDefinition';
      if (!isMethod || member.kind !== 'method') continue;
      const { returnType } = 'value' in member ? member.value : member;
      const { start, end } = must(returnType ?? undefined, 'the return type of a method');
      // Overloads become an intersection of function types.
      const signature = member.key.end + Number(member.computed) + Number(member.optional === true);
      if (names[at - 1] === names[at]) replace(member.start, signature, '& (');
      else replace(signature, signature, ': (');
      replace(start, start + 1, ' =>');
      replace(end, member.end, names[at + 1] === names[at] ? ')' : ');');
    }
  };
  new Visitor({
    ClassDeclaration: ({ superClass, body }) => {
      if (superClass?.type === 'Identifier' && superClass.name === 'AbstractLevel')
        replace(body.end - 1, body.end - 1, 'hooks: any;');
    },
    ClassBody: ({ body }) => rewriteMembers(body),
    TSInterfaceBody: ({ body }) => rewriteMembers(body),
    TSTypeLiteral: ({ members }) => rewriteMembers(members),
    TSTypeReference: ({ typeName, start, end }) => {
      if (typeName.type !== 'Identifier') return;
      const { kind, entry } = resolve(file, typeName.name);
      if (entry !== undefined && (kind === 'class' || kind === 'union'))
        replace(start, start, `${current(entry)}.`);
      else if (kind === 'class') replace(start, end, 'any');
    },
  }).visit(file.program);

  let text = '';
  let at = 0;
  for (const edit of edits.sort((left, right) => left.start - right.start)) {
    if (edit.start < at) continue;
    text += file.text.slice(at, edit.start) + edit.text;
    at = edit.end;
  }
  return text + file.text.slice(at);
}

function lineAt(path: string, position: number): string {
  const text = readFileSync(path, 'utf8');
  return text
    .slice(text.lastIndexOf('\n', position) + 1)
    .split('\n', 1)
    .join();
}

function explain({ text, messageChain = [] }: Diagnostic): string {
  return [text, ...messageChain.map(explain)].join('\n');
}
