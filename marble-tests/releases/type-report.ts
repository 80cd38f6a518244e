/** Prints the exports of a built package, and each declaration that they refer to. */
import ts from 'typescript';
import { compile, exportsOf, isOwn, isPublic, resolved } from './compiler.js';

/** The report has no paths, comments or private members, so moving code does not change it. */
export function typeReport(declarations: ReadonlyMap<string, string>): string {
  const program = compile([...declarations.values()]);
  const checker = program.getTypeChecker();
  const reached = new Set<ts.Node>();

  function reach(symbol: ts.Symbol): void {
    for (const declaration of resolved(checker, symbol).declarations?.filter(isOwn) ?? []) {
      if (ts.isSourceFile(declaration))
        checker.getExportsOfModule(resolved(checker, symbol)).forEach(reach);
      else
        reached.add(
          ts.findAncestor(declaration, ({ parent }) => ts.isSourceFile(parent)) ?? declaration,
        );
    }
  }

  function visit(node: ts.Node): void {
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
    if (symbol) reach(symbol);
    if (isPublic(node)) ts.forEachChild(node, visit);
  }

  const lists = [...declarations].map(([path, file]) => {
    const exports = exportsOf(program, file);
    exports.forEach(reach);
    return [`import from '${path}':`, ...[...exports.keys()].sort()].join('\n    ');
  });
  reached.forEach(visit);
  const printer = ts.createPrinter({ removeComments: true });
  const printed = [...reached].map((node) =>
    printer
      .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
      .replace(/^(export )?(declare )?|\n *(private |#private).*|import\(".*?"\)\./g, ''),
  );
  return `${[...lists, ...printed.sort()].join('\n')}\n`;
}
