// The stored form of an outgoing message. Any tab and the cipher write it, and the outbox sends it.

import { create, fromJson, toJson, type JsonValue } from "@bufbuild/protobuf";
import { checkMediaId, decodeContent, encodeContent, present } from "./content.js";
import { conversationOf, wireConversation } from "./convert.js";
import { invalid, type Problem } from "./errors.js";
import { Kind, Send_Push, SendSchema } from "./gen/rookery/client/v1/client_pb.js";
import { checkCount, checkMessageId, checkName, checkOptionNames, newId } from "./ids.js";
import type { Content, Conversation, Lifetime, Outgoing, SendOptions, Stamp } from "./types.js";

/** A message in the store, from `queue` until the handler has taken its result. */
export interface OutboxRecord {
  send: JsonValue;
  queuedAt: number;
  /** Whether a caller waits for the result, which then need not wait for a handler. */
  awaited: boolean;
  /** Set for a message of the cipher, which keeps its content. No application sees it. */
  own?: true;
  /** See `SendOptions`. */
  after?: string;
  safetyNumber?: string;
  lifetime?: Lifetime;
  allowPlaintext?: true;
  sent?: Stamp & { order: number; protection?: "encrypted" };
  error?: Problem;
}

/**
 * The key of an option whose value is a device number. The server delivers a bot's direct reply only to the account
 * that has or had that device. See `Send.known_device`.
 */
export const knownDevice = Symbol("knownDevice");

export interface Pin {
  [knownDevice]?: number;
}

function checkList(field: string, ids: string[], most: number): string[] {
  const unique = [...new Set(ids)];
  if (!Array.isArray(ids) || unique.length > most) throw invalid(`${field}: must be a list of at most ${most} ids`);
  return unique;
}

function checkLifetime({ seconds, clock }: Lifetime): Lifetime {
  if (clock !== undefined && !/^[\da-f]{16}$/.test(clock)) throw invalid("lifetime.clock: must be the clock of the message that set the timer");
  return { seconds: checkCount("lifetime.seconds", seconds, 2 ** 32 - 1), ...present({ clock }) };
}

export function checkSendOptionNames(options: SendOptions): void {
  checkOptionNames(options, ["id", "replyTo", "ttlSeconds", "lifetime", "push", "mentions", "media", "after", "safetyNumber", "allowPlaintext"]);
}

/** Checks and encodes a message. */
export function newRecord(to: Conversation, content: Content | string, options: SendOptions & Pin, awaited: boolean): OutboxRecord {
  checkSendOptionNames(options);
  const replyTo = options.replyTo ? checkMessageId("replyTo", options.replyTo) : "";
  if (options.push && !(options.push in Send_Push)) throw invalid("push: must be NONE, NORMAL or URGENT");
  const send = create(SendSchema, {
    id: checkMessageId("id", options.id ?? newId()),
    to: wireConversation(checkName("to", to)),
    ...encodeContent(content, replyTo),
    replyTo,
    media: checkList("media", [...(typeof content === "object" && "media" in content ? [content.media.id] : []), ...(options.media ?? [])], 32).map(checkMediaId),
    mentions: checkList("mentions", options.mentions ?? [], 64).map((user) => checkName("mentions", user)),
    ttl: options.ttlSeconds ? { seconds: BigInt(checkCount("ttlSeconds", options.ttlSeconds, 2 ** 32 - 1)) } : undefined,
    push: options.push && Send_Push[options.push],
    knownDevice: options[knownDevice],
  });
  const after = options.after && checkMessageId("after", options.after);
  const { safetyNumber } = options;
  if (safetyNumber !== undefined && typeof safetyNumber !== "string") throw invalid("safetyNumber: must be a string");
  const lifetime = options.lifetime && checkLifetime(options.lifetime);
  return { send: toJson(SendSchema, send), queuedAt: Date.now(), awaited, after, safetyNumber, lifetime, ...(options.allowPlaintext === true && { allowPlaintext: true }) };
}

export function newOwnRecord(id: string, to: Conversation): OutboxRecord {
  return { send: toJson(SendSchema, create(SendSchema, { id, to: wireConversation(to), kind: Kind.CONTROL })), queuedAt: Date.now(), awaited: false, own: true };
}

export function outgoingOf(record: OutboxRecord): Outgoing {
  const { id, to, replyTo, mentions, kind, payload } = fromJson(SendSchema, record.send);
  const { queuedAt, safetyNumber } = record;
  return { id, conversation: conversationOf(to), ...present({ replyTo, mentions, safetyNumber }), content: decodeContent(kind, payload, replyTo), queuedAt };
}
