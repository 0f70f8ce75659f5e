// A node with an identity provider whose key the test holds, so that a token can have any expiry.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startNode, type TestNode } from "../node.js";

const { publicKey, privateKey } = generateKeyPairSync("ed25519");
const [iss, aud] = ["conformance", "rookery"];

export async function startIssuerNode(folder: string, args: string[]): Promise<TestNode> {
  const keys = join(folder, "issuer.json");
  await writeFile(keys, JSON.stringify({ keys: [publicKey.export({ format: "jwk" })] }));
  return startNode({ args: [...args, "--issuer", iss, "--issuer-audience", aud, "--issuer-keys", keys] });
}

/** Returns a token that expires this many seconds from now, or up to one second sooner. */
export function mint(sub: string, device?: number, seconds = 3600): string {
  const claims = { iss, aud, sub, device, exp: Math.floor(Date.now() / 1000) + seconds };
  const signed = [{ alg: "EdDSA" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${sign(null, Buffer.from(signed), privateKey).toString("base64url")}`;
}

/** Creates an account with a device, and returns the device's number. */
export async function link(node: TestNode, user: string): Promise<number> {
  const headers = { Authorization: `Bearer ${mint(user)}`, "Content-Type": "application/json" };
  const response = await fetch(`${node.url}/v1/devices`, { method: "POST", headers, body: "{}" });
  const body = await response.text();
  assert.ok(response.ok, body);
  return (JSON.parse(body) as { device: number }).device;
}
