import { useRef, useState } from "preact/hooks";
import { choicesIn, countVotes, type Message, type Poll } from "../../../client/src/internal";
import { blocked } from "../state/blocked";
import { mayVoteAndDelete, timelineOf } from "../state/chats";
import { me } from "../state/session";
import { plural, t } from "../text/language";
import { attempt } from "../ui/toast";
import { showDetails } from "./actions";
import { MissingVotes } from "./MissingVotes";

export function PollCard({ message, poll }: { message: Message; poll: Poll }) {
  const mayVote = mayVoteAndDelete(message.chat) && !blocked.value.includes(message.chat);
  const stored = message.reactions?.find(({ user }) => user === me())?.emoji ?? "";
  // A second click may come before the message shows the first.
  const [cast, setCast] = useState<string>();
  const queuing = useRef(0);
  const mine = choicesIn(poll, cast ?? stored);
  const votes = countVotes(poll, message.reactions);
  const voters = new Set(votes.flatMap(({ users }) => users)).size;
  const vote = (number: number) => {
    const emoji = (mine.includes(number) ? mine.filter((n) => n !== number) : [...(poll.multiple ? mine : []), number]).join();
    setCast(emoji);
    queuing.current++;
    // A vote that is refused at once never shows in the message, so the wait for that is bounded.
    const settle = () => setTimeout(() => --queuing.current === 0 && setCast(undefined), 1000);
    attempt(timelineOf(message.chat).react(message.id, emoji).finally(settle));
  };
  return (
    <div class="poll" role="group" aria-label={poll.question}>
      <strong dir="auto">{poll.question}</strong>
      <span class="hint">{poll.multiple ? t("Choose one or more") : t("Choose one")}</span>
      {votes.map(({ option, users }, i) => (
        <label key={i} class="choice">
          <input type="checkbox" checked={mine.includes(i + 1)} disabled={!mayVote || Boolean(message.state)} onChange={() => vote(i + 1)} />
          <bdi>{option}</bdi>
          <span class="hint">{plural(users.length, "{count} vote", "{count} votes")}</span>
          <progress aria-hidden max={voters || 1} value={users.length} />
        </label>
      ))}
      <MissingVotes poll={message} />
      <button type="button" class="link-button" onClick={() => showDetails(message)}>{t("View votes")}</button>
    </div>
  );
}
