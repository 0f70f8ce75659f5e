// Bundles main.ts for Hermes's shell, with stand-ins for what needs a phone. The SDK is resolved as in any app.
/* global require, module, __dirname */
// eslint-disable-next-line @typescript-eslint/no-require-imports -- Metro loads its configuration as CommonJS
const { getDefaultConfig } = require("expo/metro-config");

const native = ["expo-crypto", "expo-modules-core", "expo-sqlite", "react-native", "react-native-safe-area-context"];
const config = getDefaultConfig(__dirname);

config.resolver.resolveRequest = (context, name, platform) => {
  if (native.includes(name)) return { type: "sourceFile", filePath: `${__dirname}/engine/modules.ts` };
  if (name.endsWith("/InitializeCore")) return { type: "sourceFile", filePath: `${__dirname}/engine/globals.ts` };
  if (name.startsWith("react-native/")) return { type: "empty" };
  return context.resolveRequest(context, name, platform);
};

module.exports = config;
