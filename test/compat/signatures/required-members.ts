import { must } from '@flotilla/base';
import {
  type Checker,
  type Signature,
  SignatureKind,
  SymbolFlags,
  type Symbol as TsSymbol,
  type Type,
} from 'typescript/sync';
import { workingTree } from '../../support/process/checkout.ts';
import { nameOf } from '../surface/exports.ts';
import { withProject } from '../surface/project.ts';
import type { EntryFiles } from './declarations.ts';

/**
 * Lists the members that are required today, but were absent or optional in a release. Each breaks the programs that fake
 * or wrap a value of its type. Every type that can be reached from an export is compared, whether or not it has a name.
 * Only classes may gain members, because programs get their instances from a constructor.
 */
export function newRequiredMembers(released: EntryFiles, current: EntryFiles): string[] {
  const files = [...Object.values(released), ...Object.values(current)];
  return withProject(workingTree, files, ({ program, checker }) => {
    const exportsOf = (file = ''): ReadonlyMap<string, TsSymbol> => {
      const module = checker.getSymbolAtLocation(must(program.getSourceFile(file), `the file ${file}`));
      const resolve = (symbol: TsSymbol): TsSymbol =>
        symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
      const symbols = checker.getExportsOfModule(must(module, 'a module'));
      return new Map(symbols.map((symbol) => [symbol.name, resolve(symbol)]));
    };
    const comparison = new Comparison(checker);
    for (const [entry, file] of Object.entries(released)) {
      const exported = exportsOf(current[entry]);
      for (const [name, symbol] of exportsOf(file))
        comparison.addExport(`${entry}.${name}`, symbol, must(exported.get(name), `${entry}.${name}`));
    }
    return comparison.run();
  });
}

/** Walks the released and the current types together. It goes breadth first, so each pair has its shortest path. */
class Comparison {
  readonly #checker: Checker;
  readonly #pairs = new Map<string, readonly [path: string, before: Type, now: Type]>();
  readonly #found: string[] = [];

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  addExport(path: string, before: TsSymbol, now: TsSymbol): void {
    const checker = this.#checker;
    if (before.flags & SymbolFlags.Type)
      this.#add(path, checker.getDeclaredTypeOfSymbol(before), checker.getDeclaredTypeOfSymbol(now));
    if (before.flags & SymbolFlags.Value) this.#addValue(path, before, now);
  }

  run(): string[] {
    // The iteration includes the pairs that are added during it.
    for (const pair of this.#pairs.values()) this.#compare(...pair);
    return this.#found;
  }

  #add(path: string, before: Type | undefined, now: Type | undefined): void {
    if (before === undefined || now === undefined || before.id === now.id) return;
    const key = `${before.id} ${now.id}`;
    if (!this.#pairs.has(key)) this.#pairs.set(key, [path, before, now]);
  }

  #addValue(path: string, before: TsSymbol, now: TsSymbol | undefined): void {
    this.#add(path, this.#checker.getTypeOfSymbol(before), now && this.#checker.getTypeOfSymbol(now));
  }

  #compare(path: string, before: Type, now: Type): void {
    const checker = this.#checker;
    if (before.isUnionType() || now.isUnionType()) {
      for (const each of objectsIn(before)) this.#add(path, each, this.#closest(each, objectsIn(now)));
    } else if (before.isTypeReference() && now.isTypeReference() && areInstantiations(before, now)) {
      if (!checker.isArrayLikeType(before)) this.#add(path, before.getTarget(), now.getTarget());
      const types = checker.getTypeArguments(now);
      for (const [at, type] of checker.getTypeArguments(before).entries()) this.#add(path, type, types[at]);
    } else if (isObject(before) && isObject(now)) {
      this.#compareMembers(path, before, now);
      this.#compareCalls(path, before, now);
      const [index, currentIndex] = [before, now].map((type) => checker.getIndexInfosOfType(type)[0]);
      this.#add(`${path}[]`, index?.valueType, currentIndex?.valueType);
    }
  }

  #compareMembers(path: string, before: Type, now: Type): void {
    const isClass = ((before.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0;
    const released = new Map(this.#checker.getPropertiesOfType(before).map((each) => [nameOf(each), each]));
    for (const member of this.#checker.getPropertiesOfType(now)) {
      const name = nameOf(member);
      const former = released.get(name);
      if (!isClass && isRequired(member) && !isRequired(former)) this.#found.push(`${path}.${name}`);
      if (former !== undefined) this.#addValue(`${path}.${name}`, former, member);
    }
  }

  /** Pairs overloads by their position from the end. If some were added, equal parameters take precedence. */
  #compareCalls(path: string, before: Type, now: Type): void {
    const checker = this.#checker;
    const released = checker.getSignaturesOfType(before, SignatureKind.Call);
    const overloads = checker.getSignaturesOfType(now, SignatureKind.Call);
    const textOf = (signature: Signature): string =>
      signature
        .getParameters()
        .map((each) => this.#typeText(each))
        .join();
    for (const [at, former] of released.entries()) {
      const same =
        overloads.length > released.length
          ? overloads.find((each) => textOf(each) === textOf(former))
          : undefined;
      const call = same ?? overloads.at(at - released.length) ?? overloads[0];
      if (call === undefined) continue;
      this.#add(
        `${path}()`,
        checker.getReturnTypeOfSignature(former),
        checker.getReturnTypeOfSignature(call),
      );
      for (const [position, parameter] of former.getParameters().entries())
        this.#addValue(`${path}(${parameter.name})`, parameter, call.getParameters()[position]);
    }
  }

  /** Returns the alternative of a union that has most members of `type`, and among those the fewest others. */
  #closest(type: Type, alternatives: readonly Type[]): Type | undefined {
    if (alternatives.length < 2) return alternatives[0];
    if (alternatives.some(({ id }) => id === type.id)) return type;
    const membersOf = (each: Type): string[] =>
      this.#checker.getPropertiesOfType(each).map((member) => `${nameOf(member)}: ${this.#typeText(member)}`);
    const wanted = new Set(membersOf(type));
    const ranked = alternatives.map((alternative) => {
      const members = membersOf(alternative);
      return { alternative, shared: members.filter((each) => wanted.has(each)).length, all: members.length };
    });
    return ranked.sort((left, right) => right.shared - left.shared || left.all - right.all)[0]?.alternative;
  }

  #typeText(symbol: TsSymbol): string {
    return this.#checker.typeToString(must(this.#checker.getTypeOfSymbol(symbol), 'a type'));
  }
}

/** Whether both types apply arguments to the same generic type. Expanding such types would never end. */
function areInstantiations(before: Type, now: Type): boolean {
  // The bundler numbers declarations that have the same name.
  const declaredName = (type: Type): string | undefined => type.getSymbol()?.name.replace(/\$\d+$/, '');
  return !before.isClassOrInterface() && declaredName(before) === declaredName(now);
}

function isObject(type: Type): boolean {
  return type.isObjectType() || type.isIntersectionType();
}

function objectsIn(type: Type): Type[] {
  return (type.isUnionType() ? type.getTypes() : [type]).filter(isObject);
}

function isRequired(member: TsSymbol | undefined): boolean {
  return member !== undefined && !(member.flags & SymbolFlags.Optional);
}
