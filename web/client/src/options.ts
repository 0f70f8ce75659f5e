// The options of Client.open.

import { invalid, RookeryError } from "./errors.js";
import type { Logger } from "./log.js";
import type { LoginOptions } from "./login.js";
import { canEncrypt } from "./machine.js";
import type { Store } from "./store.js";

export interface ClientOptions extends LoginOptions {
  /** The address of a node or a load balancer, such as `https://chat.example.org`. */
  url: string;
  /** The default is a new `memoryStore()`, which `encrypt` refuses. */
  store?: Store;
  /** Set it to false to use only `url`, and never the cluster's other nodes. */
  failover?: boolean;
  /** Encrypts end to end wherever the other side has keys. The store remembers it until `logout`. React Native refuses it. */
  encrypt?: boolean;
  /** Lets a client without encryption write into conversations that others encrypt. The server can read those messages. Give it in every tab. */
  allowPlaintext?: boolean;
  /** The program's name and version, such as `demo/1`. The server shows the first 64 bytes to its operator. The default is the SDK's name and version. */
  clientName?: string;
  /** Gets a line for each failure, without secrets or content. The default is `console`, and false turns it off. */
  logger?: Logger | false;
}

/** Refuses what React Native lacks, and keys without a store, before a device is linked. */
export function checkOptions({ encrypt, store }: ClientOptions): void {
  if (typeof (globalThis.crypto as Partial<Crypto> | undefined)?.getRandomValues !== "function") {
    throw new RookeryError("failed_precondition", "crypto.getRandomValues is missing; in React Native, set it to that of expo-crypto", { reason: "no_randomness" });
  }
  if (encrypt && !canEncrypt) {
    throw new RookeryError("failed_precondition", "encrypt: end-to-end encryption needs WebAssembly, which React Native does not have", { reason: "no_webassembly" });
  }
  if (encrypt && !store) throw invalid("store: encrypt needs one, or the account's key is lost when the program ends; a test may give memoryStore()");
}
