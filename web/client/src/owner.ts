// Keeps a store from being used with another user's token.

import { base64Decode } from "@bufbuild/protobuf/wire";
import { utf8 } from "./content.js";
import { hasCode, RookeryError } from "./errors.js";
import { jsonRequest, type Http } from "./http.js";
import { toHex, userSegment } from "./ids.js";

/** A number that no device has. */
const noDevice = 2 ** 32 - 1;

/** These never name a user, though they may equal an id such as "1". */
const notUserClaims = ["iss", "aud", "dev", "device", "ver"];

export function otherOwner(owner: string, code = "invalid_argument"): RookeryError {
  return new RookeryError(code, `user: the store belongs to ${owner}; log out first, or use another store`, { reason: "other_user" });
}

/** Makes a call that the server allows only to the owner, and that changes nothing. The server checks the user before the device, so the refusal of a device confirms the user too. */
export async function confirmOwner(http: Http, token: string, owner: string, isIssuerToken: boolean): Promise<void> {
  const options = { headers: { Authorization: `Bearer ${token}` } };
  const request = isIssuerToken
    ? jsonRequest("POST", "/v1/tokens", { user: owner, device: noDevice }, options)
    : jsonRequest("GET", `/v1/users/${userSegment(owner)}/blocks?limit=1`, undefined, options);
  await http.send(request).catch((e: unknown) => {
    if (e instanceof RookeryError && (e.reason === "device_unlinked" || e.reason === "banned")) return;
    throw hasCode(e, "permission_denied") ? otherOwner(owner) : e;
  });
}

/** Refuses a JWT that cannot be the owner's. The server takes the id from one claim, as it is or hashed, and the client does not know from which. */
export async function checkToken(token: string | undefined, owner: string, code?: string): Promise<void> {
  const ids = possibleIds(token);
  if (!ids || ids.includes(owner)) return;
  const { sha256 } = await import("./softcrypto.js");
  if (!ids.some((id) => owner === `h_${toHex(sha256(utf8(id))).slice(0, 32)}`)) throw otherOwner(owner, code);
}

/** Returns nothing for a text that is no JWT. */
function possibleIds(token = ""): string[] | undefined {
  try {
    const payload = new TextDecoder().decode(base64Decode(token.split(".")[1] ?? ""));
    // Numbers become strings, because JSON.parse would round a long id.
    const exact = payload.replace(/"(?:[^"\\]|\\.)*"|(-?\d[\d.eE+-]*)/g, (text, number) => (number ? `"${text}"` : text));
    return Object.entries(JSON.parse(exact) as object).flatMap(([name, value]) => (notUserClaims.includes(name) ? [] : String(value)));
  } catch {
    return undefined;
  }
}
