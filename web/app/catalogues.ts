// Compares the catalogues with the texts in the source. With --keys, it prints the English catalogue.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { languages, placeholder, type Catalogue } from "./src/text/catalogue.ts";

const parse = (file: string) => ts.createSourceFile(file, readFileSync(file, "utf8"), ts.ScriptTarget.Latest, true);

export function filesIn(...folders: string[]): string[] {
  const paths = folders.map((name) => join(import.meta.dirname, name));
  return paths.flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).sort().map((name) => join(folder, name)));
}

/** The app's modules that load together with main.tsx. */
export function firstFiles(): string[] {
  const files = new Set([join(import.meta.dirname, "src/main.tsx")]);
  for (const file of files) {
    for (const statement of parse(file).statements) {
      const from = (ts.isImportDeclaration(statement) || ts.isExportDeclaration(statement)) && statement.moduleSpecifier;
      if (!from || !ts.isStringLiteral(from)) continue;
      const found = [".ts", ".tsx", "/index.ts"].map((ending) => join(file, "..", from.text + ending)).find(existsSync);
      if (found?.startsWith(import.meta.dirname)) files.add(found);
    }
  }
  return [...files];
}

/** Collects the texts of all calls of t, rich and plural. */
export function extract(files = filesIn("src", "../worker/src")): Catalogue {
  const english: Catalogue = {};
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && ["t", "rich", "plural"].includes(node.expression.text)) {
      const refuse = (why: string): never => {
        throw new Error(`${node.getSourceFile().fileName}: ${node.getText()}: ${why}`);
      };
      const literal = (argument?: ts.Node) => (argument && ts.isStringLiteralLike(argument) ? argument.text : refuse("the text must be a string literal"));
      const counted = node.expression.text === "plural";
      const key = literal(node.arguments[counted ? 2 : 0]);
      const entry = counted ? { one: literal(node.arguments[1]), other: key } : key;
      if (typeof (english[key] ??= entry) !== typeof entry) refuse("the text is used both as a plural and as plain text");
    }
    ts.forEachChild(node, visit);
  };
  for (const file of files) if (/(?<!\.test|\brich)\.tsx?$/.test(file)) visit(parse(file));
  return english;
}

export function faults(english: Catalogue, language: string, catalogue: Catalogue): string[] {
  const forms = new Intl.PluralRules(language).resolvedOptions().pluralCategories.sort().join();
  const names = (text: string, optional = "") => [...new Set(text.match(placeholder))].filter((name) => name !== optional).sort().join();
  const fault = (key: string) => {
    const entry = catalogue[key];
    if (!english[key]) return "unused";
    if (!entry) return "missing";
    if (typeof english[key] === "string") return typeof entry !== "string" ? "not a plural" : names(entry) !== names(key) && "other placeholders";
    if (Object.keys(entry).sort().join() !== forms) return `needs the forms ${forms}`;
    const differs = ([form, text]: [string, string]) => {
      const optional = ["zero", "one", "two"].includes(form) ? "{count}" : ""; // these may spell the number out
      return names(text, optional) !== names(key, optional);
    };
    return Object.entries(entry).some(differs) && "other placeholders";
  };
  return Object.keys({ ...english, ...catalogue }).filter(fault).map((key) => `${language}: ${fault(key)}: ${key}`);
}

export function allFaults(): string[] {
  const english = extract();
  const read = (code: string) => JSON.parse(readFileSync(join(import.meta.dirname, `src/languages/${code}.json`), "utf8")) as Catalogue;
  return Object.keys(languages).flatMap((code) => (code === "en" ? [] : faults(english, code, read(code))));
}

if (process.argv[1] === import.meta.filename) {
  const keys = process.argv.includes("--keys");
  const report = keys ? JSON.stringify(extract(), null, 2) : allFaults().join("\n");
  console.log(report);
  if (!keys && report) process.exitCode = 1;
}
