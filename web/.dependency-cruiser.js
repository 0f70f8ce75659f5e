// Keeps import cycles out, including those through `import type` and `import()`, and keeps the web app on the SDK's public API.
export default {
  forbidden: [
    { name: "no-cycle", severity: "error", comment: "Move what these files share into a file that imports none of them.", from: {}, to: { circular: true } },
    { name: "no-unresolved", severity: "error", comment: "An import that is not found could hide a cycle.", from: {}, to: { couldNotResolve: true, path: "^(\\.|@rookery/)" } },
    {
      name: "one-private-module",
      severity: "error",
      comment: "Use the SDK's public API. What only the app needs goes through client/src/internal.ts.",
      from: { path: "^app/" },
      to: { path: "^client/", pathNot: "^client/src/(index|chats/index|element|internal)\\.ts$" },
    },
    { name: "only-for-the-app", severity: "error", comment: "Only the web app may use this module.", from: { pathNot: "^app/" }, to: { path: "^client/src/internal\\.ts$" } },
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.base.json" },
    // The files of test/expo/engine are resolved in a copy of examples/expo.
    exclude: "(^|/)(node_modules|dist|wasm|expo/engine)/",
  },
};
