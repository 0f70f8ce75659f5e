// Web Locks that a suspended tab cannot keep. The holder answers on a channel, and a visible tab takes the lock of one that is silent.

/**
 * Raise this when a tab needs something of the connected tab that the last release lacks, such as a request to the encryption.
 * A holder does not answer the questions of a higher version, so the newer tab takes over.
 */
export const tabVersion = 2;

const askEveryMs = 1000;
/** Questions are counted instead of time, because the asking tab may be suspended too. */
const mostUnanswered = 4;

/** Waits for a lock, and returns the function that releases it. A tab that wakes may run for a moment before `lost` is called. */
export function tabLock(name: string, lost?: () => void, signal?: AbortSignal): Promise<() => void> {
  const channel = new BroadcastChannel(name);
  let release: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));

  return new Promise((granted, reject) => {
    const waiting = new AbortController();
    let unanswered = 0;
    channel.onmessage = ({ data }) => {
      if (data === `here ${tabVersion}`) unanswered = 0;
    };

    const hold = (): Promise<void> => {
      clearInterval(asking);
      unanswered = 0;
      channel.onmessage = ({ data }) => {
        if (typeof data === "number" && data <= tabVersion) channel.postMessage(`here ${data}`);
      };
      granted(release);
      return released;
    };
    const end = (error: Error): void => {
      release();
      reject(error);
      lost?.();
    };
    const ask = async (): Promise<void> => {
      if (signal?.aborted) return end(signal.reason as Error);
      if (typeof document !== "undefined" && document.hidden) return;
      channel.postMessage(tabVersion);
      if (++unanswered <= mostUnanswered || waiting.signal.aborted) return;
      waiting.abort();
      await navigator.locks.request(name, { steal: true }, hold);
    };

    const asking = setInterval(() => void ask().catch(end), askEveryMs);
    navigator.locks.request(name, { signal: waiting.signal }, hold).catch((e: Error) => waiting.signal.aborted || end(e));
    void released.then(() => {
      clearInterval(asking);
      waiting.abort();
      channel.close();
    });
  });
}

/** Keeps tabs from doing the same work at once. Overlap must be harmless: a suspended tab goes on, and there are no locks without https. */
export async function inOneTab<T>(name: string, work: () => Promise<T>): Promise<T> {
  const release = "locks" in navigator ? await tabLock(name) : undefined;
  try {
    return await work();
  } finally {
    release?.();
  }
}
