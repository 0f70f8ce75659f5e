/** The SDK makes every Blob with this class, because React Native's own takes no bytes. There, native/platform.ts replaces this file. */
export const Blob = globalThis.Blob;
