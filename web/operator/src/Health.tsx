import { useEffect } from "preact/hooks";
import { formatClock, sentence } from "./format";
import type { Tone } from "./parts";
import { describeService } from "./service";
import { failure, overview } from "./state";
import { describeWarnings } from "./warnings";

function health(): { tone: Tone; word: string; text: string } {
  const last = overview.value;
  if (failure.value) {
    const age = last ? ` What follows is from ${formatClock(last.time)}.` : "";
    return { tone: "bad", word: "UNKNOWN", text: `${sentence(failure.value)}${age} Other nodes may still serve users, and their pages may work. This page keeps trying.` };
  }
  if (!last) return { tone: "warn", word: "LOADING", text: "Waiting for this node." };
  const [word = "", ...rest] = last.summary.split(": ");
  const text = `${describeService(last.summary, last.status)} ${sentence(rest.join(": "))}`;
  return { tone: word === "OK" ? "good" : word === "UNAVAILABLE" ? "bad" : "warn", word, text };
}

/** Renders text from the server, showing each part in backticks as code. The server uses backticks to mark commands. */
function Prose({ text }: { text: string }) {
  return <span>{text.split(/`([^`]*)`/).map((part, i) => (i % 2 ? <code key={i}>{part}</code> : part))}</span>;
}

export function Health() {
  const { tone, word, text } = health();
  useEffect(() => void (document.title = `${word} · Rookery cluster`), [word]);
  return (
    <div class="stack" role="status" aria-label="Health">
      <p class={`health ${tone}`}><strong>{word}</strong> <Prose text={text} /></p>
      {!failure.value && overview.value?.warnings.map((warning) => (
        <p key={warning} class="health warn"><strong>ALSO</strong> <Prose text={sentence(warning)} /></p>
      ))}
      {!failure.value && describeWarnings(overview.value?.status.members ?? []).map((warning) => (
        <p key={warning} class="health warn"><strong>WARNING</strong> <Prose text={warning} /></p>
      ))}
    </div>
  );
}
