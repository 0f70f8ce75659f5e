import { DeleteAccount } from "../panels/settings/account";
import type { Provider } from "../site";
import { showDialog } from "../ui/Dialog";
import { redeem, takeAnswer } from "./provider";

/** Continues when a user who is logged in comes back from the provider. */
export async function resume(provider: Provider): Promise<void> {
  const answer = takeAnswer();
  if (answer?.attempt?.purpose === "delete") showDialog(<DeleteAccount issuerToken={(await redeem(provider, answer)).issuerToken} />);
}
