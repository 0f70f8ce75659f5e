// An edit, deletion or reaction has no row that could show its failure, and its call has long resolved.
import { RookeryError, type Problem } from "../../errors.js";
import type { Outgoing } from "../../types.js";
import type { Model } from "../model.js";
import { isAmendment } from "../rules/kinds.js";
import { keepsChange, whyRefused } from "../rules/unsent.js";

export function reportFailedChange(model: Model, change: Outgoing, problem: Pick<Problem, "code" | "message">): void {
  const text = `the ${change.content.type} for the message ${change.replyTo} was not sent: ${problem.message}`;
  model.onError(new RookeryError(problem.code, text, { ...problem, cause: change }));
}

export function reportFailedChanges(model: Model): void {
  /** The changes leave the row, so that each is reported once. */
  async function reportRefused(id: string): Promise<void> {
    const [changes, problem] = await model.update(id, (chat) => {
      const { refusedChanges = [] } = chat;
      chat.refusedChanges = undefined;
      return [refusedChanges, whyRefused(chat)] as const;
    });
    for (const change of changes) reportFailedChange(model, change, problem);
  }

  model.client.on("failed", ({ message, error }) => {
    if (isAmendment(message.content) && !keepsChange(message, error)) reportFailedChange(model, message, error);
  });
  model.loaded.add((rows) => {
    for (const { id, refusedChanges } of rows) if (refusedChanges?.length) model.attempt(reportRefused(id));
  });
}
