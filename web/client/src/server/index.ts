// @rookery/client/server: for an application's backend. The main entry imports nothing from here.

export { RookeryError } from "../errors.js";
export type { Content } from "../types.js";
export { contentOf, type SendContentParams, ServerClient } from "./client.js";
export type * from "./models.gen.js";
export { type CallOptions, ServerError, type ServerOptions } from "./transport.js";
export { allow, refuse, type WebhookEvent, WebhookVerifier } from "./webhooks.js";
