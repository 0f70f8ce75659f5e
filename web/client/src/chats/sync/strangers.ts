// Finds out which requests are from users whom the account knows. No event says so. The web app has these lists
// anyway, and calls `settleRequests` itself.
import type { Model } from "../model.js";
import { isRequest, markKnown, requesterOf, settleRequests } from "../requests.js";
import { coalesce, ignoreFinal, patiently } from "../tasks.js";

const retryMs = 10_000;

/** Checks each request once on each connection. */
export function followRequests(model: Model): void {
  const checked = new Set<string>();
  const check = coalesce(async () => {
    if (!model.client.state.synced) return checked.clear();
    const chats = [...model.chats.values()];
    const requests = chats.filter((chat) => isRequest(chat, model.me) && !checked.has(chat.id));
    const requesters = requests.flatMap((chat) => requesterOf(chat) ?? []);
    try {
      await (requesters.length > 0 ? askAbout(model, requesters) : settleRequests(model, [], []));
      for (const { id } of requests) checked.add(id);
    } catch {
      model.later("requests", retryMs, check);
    }
  });
  model.loaded.add(() => void check());
  model.client.on("state", () => void check());
  void check();
}

async function askAbout(model: Model, users: string[]): Promise<void> {
  const { account, contacts, conversations } = model.client;
  const [listed, known, blocked] = await Promise.all([
    patiently(() => conversations.list({ last: false })),
    patiently(() => contacts.list()),
    patiently(() => account.blocked()),
  ]);
  const accepted = listed.filter(({ accepted }) => accepted).map(({ conversation }) => conversation);
  await markKnown(model, [...accepted, ...known]);
  await settleRequests(model, blocked, []);

  for (const user of users.filter((user) => model.chats.get(user)?.stranger)) {
    if ((await patiently(() => account.profile(user)).catch(ignoreFinal))?.bot) await settleRequests(model, [], [user]);
  }
}
