// Keeps import cycles out, including those through `import type` and `import()`.
export default {
  forbidden: [
    { name: "no-cycle", severity: "error", comment: "Move what these files share into a file that imports none of them.", from: {}, to: { circular: true } },
    { name: "no-unresolved", severity: "error", comment: "An import that is not found could hide a cycle.", from: {}, to: { couldNotResolve: true, path: "^(\\.|@rookery/)" } },
  ],
  options: {
    tsPreCompilationDeps: true,
    tsConfig: { fileName: "tsconfig.base.json" },
    exclude: "(^|/)(node_modules|dist|wasm)/",
  },
};
