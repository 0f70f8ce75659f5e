// Asks the server for what events do not say. Each step is owed until it has succeeded, so a failed run is repeated.
import { isQuarantined, RookeryError } from "../../errors.js";
import { isGroup } from "../../ids.js";
import type { StoredEvent } from "../../types.js";
import { removeFromServer } from "../deleting.js";
import type { Model } from "../model.js";
import { coalesce } from "../tasks.js";
import { adoptConversations } from "./conversations.js";
import { backfillOnce, refreshGroup, storeGroups } from "./groups.js";
import { checkOwner } from "./owners.js";
import { fetchTimers } from "./timers.js";

const retryMs = 3000;
const quarantineRetryMs = 30_000;

export class Sync {
  readonly #model: Model;
  readonly #staleGroups = new Set<string>();
  #allGroupsStale = true;

  constructor(model: Model) {
    this.#model = model;
    // No event reports that a group has become encrypted, which a client without encryption must show.
    model.client.on("state", () => (this.#allGroupsStale ||= !model.online && model.plaintext !== "checked"));
    model.client.on("state", () => void this.run());
    void this.run();
  }

  /** Fetches what these stored events have made out of date. */
  follow(events: StoredEvent[]): void {
    for (const event of events) {
      const group = changedGroup(event);
      if (group) this.#staleGroups.add(group);
      if (event.type === "skipped") this.#allGroupsStale = true;
    }
    void this.run();
  }

  /** It waits for the backlog, whose messages are in the server's counts. It never rejects. */
  readonly run: () => Promise<void> = coalesce(async () => {
    if (!this.#model.client.state.synced) return;
    try {
      if (this.#allGroupsStale) await this.#listGroups();
      await this.#refreshGroups();
      await adoptConversations(this.#model).finally(() => this.#finishChats());
    } catch {
      this.#model.later("sync", retryMs, this.run);
    }
  });

  async #listGroups(): Promise<void> {
    const groups = await this.#model.client.groups.list();
    const listed = new Set(groups.map(({ group }) => group));
    for (const { id, left } of this.#model.chats.values()) {
      if (isGroup(id) && !listed.has(id) && !left) this.#staleGroups.add(id);
    }
    await storeGroups(this.#model, groups);
    await backfillOnce(this.#model, groups);
    this.#allGroupsStale = false;
  }

  async #refreshGroups(): Promise<void> {
    for (const id of [...this.#staleGroups]) {
      this.#staleGroups.delete(id);
      await refreshGroup(this.#model, id).catch((error: unknown) => {
        this.#staleGroups.add(id);
        this.#skipQuarantined(error);
      });
    }
  }

  /** Makes the requests that the stored chats still need. */
  async #finishChats(): Promise<void> {
    const model = this.#model;
    await model.refresh();
    for (const chat of [...model.chats.values()]) {
      await checkOwner(model, chat).catch(this.#skipQuarantined);
      if (chat.timerOwed) await fetchTimers(model, chat.id, chat.timerOwed).catch(this.#skipQuarantined);
      await removeFromServer(model, chat).catch(this.#skipQuarantined);
    }
    await model.refresh();
  }

  /** Leaves a quarantined chat to a later run, so that this one goes on with the others. */
  readonly #skipQuarantined = (error: unknown): void => {
    if (!(error instanceof RookeryError && isQuarantined(error))) throw error;
    this.#model.later("sync", quarantineRetryMs, this.run);
  };
}

/** A group's description also has its timers. */
function changedGroup(event: StoredEvent): string | undefined {
  if (event.type === "group" || event.type === "unsubscribed") return event.group;
  if (event.type !== "message" && event.type !== "sent") return undefined;
  const { content, conversation } = event.message;
  return content.type === "timer" && isGroup(conversation) ? conversation : undefined;
}
