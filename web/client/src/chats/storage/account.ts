// Decides whether stored chats are those of the client's account. A deleted account's name can be registered again.
import type { DeviceFacts } from "../../login.js";

/** The device that has last opened the chats. Release 0.5 did not note its server. */
export interface Owner {
  device: number;
  serverId?: string;
}

export function isSameServer(owner: Owner, { serverId }: DeviceFacts): boolean {
  return !owner.serverId || !serverId || owner.serverId === serverId;
}

/** It needs the server. The numbers of devices go on rising for a name's next owner. */
export async function isSameAccount(owner: Owner, device: DeviceFacts): Promise<boolean> {
  return isSameServer(owner, device) && owner.device >= (await device.firstDevice());
}
