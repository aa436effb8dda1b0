import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '@flotilla/base';
import { API, type Checker, SymbolFlags, type Symbol as TsSymbol, type Type } from 'typescript/sync';
import { clientManifest, flotillaManifest, root } from '../../../tools/pack/manifests.ts';
import { adapters, libraries } from '../../../tools/pack/packages.ts';
import { temporaryDirectory } from '../../support/process/resources.ts';
import { REQUIRED, type Surface } from './surface.ts';

/** Types that callers construct or implement, where a new required member is a breaking change. */
const INPUT_TYPE = /(Options|Ports|Machine)$/;
const NESTING_MAX = 3;

/** Lists the executables and entry points of the packages, and their values and types as the compiler sees them. */
export function collectExports(): Surface {
  const entries = Object.entries({ ...libraries, ...adapters });
  const path = join(temporaryDirectory(), 'tsconfig.json');
  const config = {
    extends: join(root, 'tsconfig.pack.json'),
    compilerOptions: { typeRoots: [join(root, 'node_modules/@types')] },
    files: entries.map(([, file]) => join(root, file)),
    include: [],
  };
  writeFileSync(path, JSON.stringify(config));
  const api = new API({ cwd: root });
  try {
    const { program, checker } = must(
      api.createSnapshot({ openProjects: [path] }).getProjects()[0],
      'a project',
    );
    const exported = entries.flatMap(([name, file]) => {
      const module = checker.getSymbolAtLocation(must(program.getSourceFile(join(root, file)), file));
      return [...exportsOf(checker, `flotilla/${name}`, must(module, 'a module'))];
    });
    return new Map([...entryPoints(), ...exported]);
  } finally {
    api.close();
  }
}

function* entryPoints(): Iterable<[string, string[]]> {
  for (const { name, exports = {}, bin } of [flotillaManifest(), clientManifest()]) {
    yield [`executables of ${name}`, Object.keys(bin ?? {})];
    for (const [path, targets] of Object.entries(exports))
      yield [`entry point ${name}${path.slice(1)}`, typeof targets === 'string' ? [] : Object.keys(targets)];
  }
}

function* exportsOf(checker: Checker, specifier: string, module: TsSymbol): Iterable<[string, string[]]> {
  // Unlike the list of exports, the type of the module omits classes that are exported with `export type`.
  for (const value of checker.getPropertiesOfType(must(checker.getTypeOfSymbol(module), 'a module type'))) {
    const type = must(checker.getTypeOfSymbol(value), `the type of ${value.name}`);
    // The text of a string constant is not part of the surface.
    yield [`value ${specifier} ${value.name}`, type.isStringLiteralType() ? [] : membersOf(checker, type)];
  }
  for (const exported of checker.getExportsOfModule(module)) {
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (!(symbol.flags & SymbolFlags.Type)) continue;
    const name = `${specifier} ${exported.name}`;
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    yield [`type ${name}`, membersOf(checker, type)];
    if (INPUT_TYPE.test(name) && !(symbol.flags & SymbolFlags.Class)) {
      const required = propertiesOf(checker, type).filter(({ flags }) => !(flags & SymbolFlags.Optional));
      yield [REQUIRED + name, required.map(nameOf)];
    }
  }
}

/** Property paths and the alternatives of string unions. Named types are not expanded inside other types, except local interfaces. */
function membersOf(checker: Checker, type: Type, depth = 0): string[] {
  if (depth > NESTING_MAX || (depth > 0 && type.getAliasSymbol() !== undefined)) return [];
  if (type.isStringLiteralType()) return /^[\w-]+$/.test(type.value) ? [type.value] : [];
  if (type.isUnionType()) return type.getTypes().flatMap((each) => membersOf(checker, each, depth));
  if (type.isTypeReference() && checker.isArrayLikeType(type)) {
    return checker.getTypeArguments(type).flatMap((each) => membersOf(checker, each, depth + 1));
  }
  if (depth > 0 && (type.isClassOrInterface() || type.isTypeReference()) && !isLocalInterface(type))
    return [];
  return propertiesOf(checker, type).flatMap((property) => {
    const name = nameOf(property);
    const inner = property.flags & SymbolFlags.Method ? undefined : checker.getTypeOfSymbol(property);
    const nested = inner === undefined ? [] : membersOf(checker, inner, depth + 1);
    return [name, ...nested.map((member) => `${name}.${member}`)];
  });
}

/** An interface that its file does not export only names what could be written inline. */
function isLocalInterface(type: Type): boolean {
  const symbol = type.getSymbol();
  return symbol?.flags === SymbolFlags.Interface && symbol.getParent() === undefined;
}

/** Omits `#private` members and those inherited from built-in or third-party types. */
function propertiesOf(checker: Checker, type: Type): TsSymbol[] {
  if (!type.isObjectType() && !type.isIntersectionType()) return [];
  return checker.getPropertiesOfType(type).filter(({ name, declarations }) => {
    if (name.includes('#') || name === 'prototype') return false;
    return !declarations.some(({ path }) => path.endsWith('.d.ts'));
  });
}

/** The compiler names a symbol-keyed member `__@iterator@12`, with a number that varies between runs. */
function nameOf({ name }: TsSymbol): string {
  return name.replace(/^.*?@(\w+)@\d+$/, '$1');
}
