import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import tseslint from "typescript-eslint";

// Selectors for words that are written into JSX directly, or as a branch of a condition.
const textAttribute = "JSXAttribute[name.name=/^(action|alt|aria-(label|description|valuetext)|hint|label|legend|placeholder|text|title)$/]";
const words = ":matches(Literal[raw=/^[\"'].*[a-z]{2}/i], TemplateLiteral:has(> TemplateElement[value.raw=/[a-z]{2}/i]))";
const shown = `:matches(JSXElement, JSXFragment, ${textAttribute}) > JSXExpressionContainer > `;
const branch = ":matches(ConditionalExpression, LogicalExpression) > ";
const literalText = ["JSXText[value=/[a-z]/i]", `${textAttribute} > ${words}`, ...[0, 1, 2].map((depth) => shown + branch.repeat(depth) + words)];

export default defineConfig(
  globalIgnores(["**/dist/", "client/src/gen/", "client/wasm/"]),
  js.configs.recommended,
  tseslint.configs.strict,
  { rules: { eqeqeq: "error" } },
  {
    files: ["app/src/**/*.tsx"],
    rules: { "no-restricted-syntax": ["error", ...literalText.map((selector) => ({ selector, message: "Pass text for people through t(), plural() or rich()." }))] },
  },
  {
    // These parts of the SDK also run in React Native, where a mistake would show only on a phone.
    files: ["client/src/**/*.ts"],
    ignores: ["client/src/server/**", "client/src/wasm.ts"],
    rules: {
      "no-restricted-globals": ["error", { name: "Blob", message: "Import it from blob.ts: React Native's Blob takes no bytes." }],
      "no-restricted-properties": ["error", { property: "toSorted", message: "Hermes does not have it." }],
    },
  },
  {
    // The rules that need types cover what tsc covers: the source.
    files: ["*/src/**/*.{ts,tsx}"],
    ignores: ["**/*.test.{ts,tsx}"],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
  },
);
