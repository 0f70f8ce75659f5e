import { loadPicture } from "../../../client/src/internal";

/** Fetches the code that chats need beyond their list. Without a service worker, a user who has gone offline could not fetch it. */
export async function preloadChats(): Promise<void> {
  const views = [import("./Conversation"), import("./actions"), import("./dialogs/SendFiles"), import("../list/Search")];
  await Promise.allSettled([...views, import("./files"), loadPicture(), import("../video/fit")]);
}
