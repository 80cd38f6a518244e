/** Reads the exports of modules with the TypeScript compiler. */
import ts from 'typescript';

const options = {
  strict: true,
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.NodeNext,
  types: ['node'],
};

export const compile = (files: readonly string[]): ts.Program => ts.createProgram(files, options);

export const resolved = (checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

export function exportsOf(program: ts.Program, file: string): ReadonlyMap<string, ts.Symbol> {
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (module === undefined) throw new Error(`"${file}" is not a module`);
  return new Map(
    checker.getExportsOfModule(module).map((each) => [each.name, resolved(checker, each)]),
  );
}

export const isOwn = (node: ts.Node): boolean =>
  !node.getSourceFile().fileName.includes('/node_modules/');

/** The protected method of the test clusters that takes the node's inner contract. */
const takesMachine = (node: ts.Node): boolean =>
  ts.isMethodDeclaration(node) && ts.isIdentifier(node.name) && node.name.text === 'startNode';

export const isPublic = (node: ts.Node): boolean =>
  !takesMachine(node) &&
  !(ts.getCombinedModifierFlags(node as ts.Declaration) & ts.ModifierFlags.Private);
