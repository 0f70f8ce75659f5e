// Prints the exports of TypeScript modules with their members and string values: names.mts ROOT MODULE...
import ts from "typescript";

const [root = "", ...modules] = process.argv.slice(2);
const paths = { "@rookery/client": [`${root}/web/client/src/index.ts`] };
const options = { strict: true, types: [], target: ts.ScriptTarget.ES2022, moduleResolution: ts.ModuleResolutionKind.Bundler, paths };
const program = ts.createProgram(modules.map((module) => `${root}/${module}`), options);
const checker = program.getTypeChecker();

// A release has no node_modules, so only the project's own declarations count.
function isPublic({ declarations: [declaration] = [], name }: ts.Symbol): boolean {
  if (!declaration || name.startsWith("#") || declaration.getSourceFile().fileName.includes("/node_modules/")) return false;
  return !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
}

// The depth reaches the options and results of methods, and ends the walk of recursive types.
function print(path: string, type: ts.Type, depth: number): void {
  console.log(type.isStringLiteral() ? `${path} = "${type.value}"` : path);
  if (type.isUnion()) return type.types.forEach((variant) => print(path, variant, depth));
  if (depth === 0) return;
  for (const member of type.getProperties().filter(isPublic)) print(`${path}.${member.name.replace(/@\d+$/, "")}`, checker.getTypeOfSymbol(member), depth - 1);
  for (const signature of type.getCallSignatures()) {
    signature.parameters.forEach((parameter, i) => print(`${path}(argument ${i + 1})`, checker.getTypeOfSymbol(parameter), depth - 1));
    print(`${path}()`, checker.getAwaitedType(signature.getReturnType()) ?? signature.getReturnType(), depth - 1);
  }
}

for (const module of modules) {
  const source = program.getSourceFile(`${root}/${module}`);
  const symbol = source && checker.getSymbolAtLocation(source);
  if (!symbol) throw new Error(`${module} is missing in ${root}`);
  for (const exported of checker.getExportsOfModule(symbol)) {
    const target = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
    if (target.flags & ts.SymbolFlags.Type) print(`${module}: type ${exported.name}`, checker.getDeclaredTypeOfSymbol(target), 3);
    if (target.flags & ts.SymbolFlags.Value) print(`${module}: ${exported.name}`, checker.getTypeOfSymbol(target), 3);
  }
}
