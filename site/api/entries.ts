// Finds what the API reference describes: every export, and the unexported types in their signatures.

import { resolve } from "node:path";
import ts from "typescript";
import { typesDirectory } from "../paths.ts";
import { type Chapter, chapterOf, chaptersApart } from "./chapters.ts";
import { declarationFiles } from "./declarations.ts";

export interface Entry {
  readonly name: string;
  /** The id of the entry's heading, unique in its chapter. */
  readonly anchor: string;
  readonly chapter: Chapter;
  /** The module that exports the entry. Undefined for a type that cannot be imported. */
  readonly specifier: string | undefined;
  /** A function has a declaration per overload, and a class also has those of its unexported bases. */
  readonly declarations: ts.Declaration[];
}

export interface Api {
  readonly entries: readonly Entry[];
  /** The entry that a name in a signature refers to. */
  entryAt(name: ts.Identifier): Entry | undefined;
  /** The names of the members that a class or an interface inherits, by the entry that describes them. */
  inheritedBy(node: ts.Declaration): ReadonlyMap<Entry, readonly string[]>;
}

/** The tables of settings and error codes, which have reference pages of their own. */
const documentedTables = /^[a-z]\w+Table$/;

export const hasMembers = (node: ts.Node) => ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node);

/** Removes the suffix with which the bundler tells equal names apart. */
export const sourceName = (name: string): string => name.replace(/\$\d+$/, "");

/** The members that an application uses. It constructs only errors, and gets all other objects from the client. */
export function publicMembers(node: ts.Node): readonly (ts.ClassElement | ts.TypeElement)[] {
  if (!hasMembers(node)) return [];
  return [...node.members].filter((member) => {
    if (ts.isConstructorDeclaration(member)) return sourceName(node.name!.text).endsWith("Error");
    if (member.name !== undefined && ts.isPrivateIdentifier(member.name)) return false;
    return (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0;
  });
}

/** The identifiers in the public part of a declaration, in source order. */
export function namesIn(node: ts.Node): readonly ts.Identifier[] {
  if (ts.isIdentifier(node)) return [node];
  if (hasMembers(node))
    return [
      node.name!,
      ...(node.typeParameters ?? []),
      ...(node.heritageClauses ?? []),
      ...publicMembers(node),
    ].flatMap(namesIn);
  const names: ts.Identifier[] = [];
  node.forEachChild((child) => void names.push(...namesIn(child)));
  return names;
}

const sourceFileOf = (node: ts.Node) => node.getSourceFile().fileName.slice(typesDirectory.length);

function isOwnTopLevel(node: ts.Node): boolean {
  if (ts.isSourceFile(node) || !resolve(node.getSourceFile().fileName).startsWith(typesDirectory)) return false;
  return ts.isVariableDeclaration(node) || ts.isSourceFile(node.parent);
}

export function collectEntries(program: ts.Program): Api {
  const checker = program.getTypeChecker();
  const targetOf = (symbol: ts.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const symbolAt = (name: ts.Identifier) => {
    const symbol = checker.getSymbolAtLocation(name);
    return symbol && targetOf(symbol);
  };

  const entries = new Map<ts.Symbol | undefined, Entry>();
  const add = (symbol: ts.Symbol, name: string, chapter: Chapter, specifier?: string) => {
    if (entries.has(symbol)) return;
    const namesakes = [...entries.values()].filter((entry) => entry.chapter === chapter && entry.name === name).length;
    const anchor = namesakes === 0 ? name : `${name}-${namesakes}`;
    // A class comes before the interface that adds overloads to it.
    const declarations = symbol.declarations!.toSorted(
      (one, other) => +ts.isClassDeclaration(other) - +ts.isClassDeclaration(one),
    );
    entries.set(symbol, { name, anchor, chapter, specifier, declarations });
  };

  for (const [specifier, file] of declarationFiles) {
    for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)) {
      const symbol = targetOf(exported);
      const chapter = chapterOf(specifier, sourceFileOf(symbol.declarations![0]!));
      add(symbol, exported.name, chapter, specifier);
    }
  }

  // Readers look for `createTopic` under `Admin`, so a class lists the members of its unexported base classes.
  const bases = new Set<ts.Symbol>();
  for (const { declarations } of entries.values()) {
    for (const node of declarations) {
      if (!ts.isClassDeclaration(node)) continue;
      const base = checker.getTypeAtLocation(node).getBaseTypes()?.[0]?.symbol;
      if (entries.has(base) || !base?.declarations?.every(isOwnTopLevel)) continue;
      declarations.push(...base.declarations);
      bases.add(base);
    }
  }

  // The loop also visits the entries that it adds. Tooling is left out, since its types reach the whole wire protocol.
  for (const { chapter, declarations } of entries.values()) {
    if (chaptersApart.includes(chapter)) continue;
    for (const symbol of declarations.flatMap(namesIn).map(symbolAt))
      if (symbol?.declarations?.some(isOwnTopLevel) && !bases.has(symbol) && !documentedTables.test(symbol.name))
        add(symbol, sourceName(symbol.name), chapter);
  }

  const inheritedBy = (node: ts.Declaration) => {
    const inherited = new Map<Entry, string[]>();
    for (const { name, declarations } of hasMembers(node) ? checker.getTypeAtLocation(node).getProperties() : []) {
      const member = declarations?.[0];
      if (member === undefined || !hasMembers(member.parent) || !/^[a-z]/i.test(name)) continue;
      const base = entries.get(symbolAt(member.parent.name!));
      if (base === undefined || base.declarations.includes(node)) continue;
      if (publicMembers(member.parent).some((each) => each === member))
        inherited.set(base, [...(inherited.get(base) ?? []), name]);
    }
    return inherited;
  };
  return { inheritedBy, entries: [...entries.values()], entryAt: (name) => entries.get(symbolAt(name)) };
}
