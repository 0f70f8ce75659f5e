// Starts the encryption core, which `make web-wasm` compiles from client/internal/wasm.

/** The addresses of the module and of Go's support script. */
export interface Files {
  module: string;
  support: string;
}

/** Takes a request and returns a response, both JSON. */
export type Entry = (request: string) => string;

interface Go {
  argv: string[];
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}

const entryName = "rookeryEncryption";

async function read(url: string): Promise<Blob> {
  if (url.startsWith("file:")) {
    const name = "node:fs/promises"; // bundlers do not follow a variable
    const fs = (await import(/* @vite-ignore */ /* webpackIgnore: true */ name)) as { readFile(url: URL): Promise<BlobPart> };
    return new Blob([await fs.readFile(new URL(url))]);
  }
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} has HTTP status ${response.status}`);
  return response.blob();
}

/** Some servers send a .gz file with Content-Encoding, and fetch has then unpacked it. */
async function unpack(file: Blob): Promise<ArrayBuffer> {
  const [first] = new Uint8Array(await file.slice(0, 1).arrayBuffer());
  return first === 0x1f ? new Response(file.stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer() : file.arrayBuffer();
}

export async function start({ module, support }: Files): Promise<Entry> {
  const [bytes] = await Promise.all([read(module).then(unpack), import(/* @vite-ignore */ /* webpackIgnore: true */ support)]);
  const globals = globalThis as unknown as { Go: new () => Go; [entryName]?: Entry };
  const go = new globals.Go();
  go.argv = ["e2ee", entryName];
  const { instance } = await WebAssembly.instantiate(bytes, go.importObject);
  void go.run(instance); // main has set the global when this returns
  const entry = globals[entryName];
  Reflect.deleteProperty(globals, entryName);
  if (!entry) throw new Error("the module did not start");
  return entry;
}
