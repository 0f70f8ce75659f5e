// The entry point @rookery/client/native, for React Native. docs/developers/react-native.md is its guide.

export { followAppState, type AppStateSource } from "./app-state.js";
export { sqliteStore, type SQLiteDatabase } from "./sqlite.js";
