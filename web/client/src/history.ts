// The file in which one device passes the chat history to another. docs/internals/encryption.md has the format.

import { create, fromJson, toJson, type JsonObject } from "@bufbuild/protobuf";
import { Blob } from "./blob.js";
import { damaged, encodeContent } from "./content.js";
import { incomingOf, wireConversation, wireLifetime } from "./convert.js";
import { DeliverSchema } from "./gen/rookery/client/v1/client_pb.js";
import { checkMessageId, checkName } from "./ids.js";
import type { Message, Protection } from "./types.js";

const protections: unknown[] = ["encrypted", "unverified", "downgraded", "unreadable"] satisfies Protection[];

/** Writes messages, which are oldest first, as a file to upload. It leaves out the oldest ones that exceed `maxBytes`. docs/reference/content.md describes `marks`. */
export function encodeHistory(messages: Message[], maxBytes = 32 << 20, marks?: unknown[]): Blob {
  const header = `${JSON.stringify({ history: 1, marks })}\n`;
  const lines: string[] = [];
  let size = header.length;
  for (const message of [...messages].reverse()) {
    const line = historyLine(message);
    size += line.length; // ids and base64 are ASCII
    if (size > maxBytes) break;
    lines.push(line);
  }
  return new Blob([header, ...lines.reverse()]);
}

export function historyLine({ id, conversation, from, order, clock, replyTo, mentions, lifetime, content, protection, unreadableFor }: Message): string {
  const frame = { id, conversation: wireConversation(conversation), from, order: BigInt(order), time: BigInt(`0x${clock}`), replyTo, mentions, lifetime: lifetime && wireLifetime(lifetime), ...encodeContent(content, replyTo) };
  return `${JSON.stringify({ ...(toJson(DeliverSchema, create(DeliverSchema, frame)) as JsonObject), protection: protection ?? "plain", unreadableFor })}\n`;
}

/** Reads the messages of a history file, and counts the damaged lines that it skips. It throws `media_damaged` if the file is not one. */
export function decodeHistory(text: string): { messages: Message[]; skipped: number; marks?: unknown[] } {
  const [header = "", ...lines] = text.split("\n").filter((line) => line.trim());
  if (parse(header, (fields) => fields.history) !== 1) throw damaged("it is not a chat history of version 1");
  const messages = lines.flatMap((line) => parse(line, messageOf) ?? []);
  const marks = parse(header, (fields) => fields.marks);
  return { messages, skipped: lines.length - messages.length, ...(Array.isArray(marks) && { marks }) };
}

function parse<T>(line: string, read: (fields: JsonObject) => T): T | undefined {
  try {
    return read(JSON.parse(line) as JsonObject);
  } catch {
    return undefined;
  }
}

function messageOf(fields: JsonObject): Message {
  const { message } = incomingOf(fromJson(DeliverSchema, fields, { ignoreUnknownFields: true }));
  message.id = checkMessageId("id", message.id);
  checkName("conversation", message.conversation);
  checkName("from.user", message.from.user);
  const { protection, unreadableFor } = fields;
  if (Array.isArray(unreadableFor)) message.unreadableFor = unreadableFor.filter((user) => typeof user === "string");
  if (!protection || protection === "plain") return message;
  // A protection that a newer client knows gets a warning.
  return { ...message, protection: protections.includes(protection) ? (protection as Protection) : "unverified" };
}
