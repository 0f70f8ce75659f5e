import { useEffect, useState } from "preact/hooks";
import { get, post, type PurgeStatus } from "./api";
import { sentence } from "./format";

const pollMs = 1000;

interface Props {
  user: string;
  /** The account's path in the admin API. */
  path: string;
  onBanned: () => void;
}

/** Starts a user's purge after a second click, and follows it. */
export function Purge({ user, path, onBanned }: Props) {
  const [status, setStatus] = useState<PurgeStatus>();
  const [step, setStep] = useState<"offered" | "asking" | "starting">("offered");
  const [error, setError] = useState<string>();
  const running = status?.state === "RUNNING";

  useEffect(() => {
    let current = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function read(): Promise<void> {
      const { value } = await get<PurgeStatus>(`${path}/purge`); // an error also means that there has been none
      if (!current) return;
      if (value) setStatus(value);
      if (running) timer = setTimeout(() => void read(), pollMs);
    }
    void read();
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [path, running]);

  async function start(): Promise<void> {
    setStep("starting");
    const { value, error } = await post<PurgeStatus>(`${path}/purge`);
    if (value) {
      setStatus(value);
      onBanned();
    }
    setError(error);
    setStep("offered");
  }

  return (
    <div class="controls">
      <button class="button" disabled={step === "starting"} onClick={() => setStep(step === "offered" ? "asking" : "offered")}>
        {step === "offered" ? "Purge…" : "Cancel"}
      </button>
      {step !== "offered" && (
        <>
          <p>
            This bans {user}, and permanently removes its messages, reactions, status posts and files from the server.
            Devices keep the encrypted messages that they have received, and may keep older unencrypted ones.
          </p>
          <button class="button danger" disabled={step === "starting"} onClick={() => void start()}>Ban and purge</button>
        </>
      )}
      {status && step === "offered" && <p>{running ? "Purging" : "Purged"}: {status.removed.toLocaleString()} removed</p>}
      {status?.warning && step === "offered" && <p>Warning: {status.warning}.</p>}
      {error && <p class="error-text">{sentence(error)}</p>}
    </div>
  );
}
