// Keeps the list of chats, and the summaries of single chats, current.
import type { Chats, ChatSummary, Live } from "./api.js";
import type { Model } from "./model.js";
import { isOnList } from "./rules/kinds.js";
import { keepUnchanged, live, liveByKey, summaryOf } from "./snapshots.js";
import { Listeners } from "./tasks.js";

export function followList(model: Model): Chats["list"] {
  const isLoading = () => !model.notes.get("ticksListed");
  const [state, set] = live(stateOf([], true), model.onError);
  const getSnapshot = () => state.getSnapshot().chats;

  model.loaded.add((rows) => {
    const changed = new Set(rows.map(({ id }) => id));
    const old = getSnapshot();
    const summaries = [
      ...old.filter(({ id }) => !changed.has(id)),
      ...rows.filter(isOnList).map((row) => summaryOf(row, model)),
    ];
    summaries.sort((a, b) => b.time - a.time || (a.id < b.id ? -1 : 1));
    set(stateOf(keepUnchanged(old, summaries), isLoading()));
  });
  model.listed.add(() => set(stateOf(getSnapshot(), false)));

  return {
    subscribe: state.subscribe,
    getSnapshot,
    get loading() {
      return getSnapshot().loading;
    },
    get unreadTotal() {
      return getSnapshot().unreadTotal;
    },
  };
}

/** The array's two fields are not enumerable, so that it equals a plain one. `live` therefore needs `loading` beside it. */
function stateOf(summaries: readonly ChatSummary[], loading: boolean) {
  const unreadTotal = summaries.reduce((sum, { unread }) => sum + unread, 0);
  const fields = { loading: { value: loading }, unreadTotal: { value: unreadTotal } };
  const chats = Object.freeze(Object.defineProperties([...summaries], fields));
  return { chats: chats as ReturnType<Chats["list"]["getSnapshot"]>, loading };
}

export function followSummaries(model: Model): (id: string) => Live<ChatSummary | undefined> {
  const changed = new Listeners<string>();
  model.loaded.add((rows) => rows.forEach(({ id }) => changed.emit(id)));

  function read(id: string): ChatSummary | undefined {
    const chat = model.chats.get(id);
    return chat && summaryOf(chat, model);
  }
  return liveByKey(read, changed, model.onError);
}
