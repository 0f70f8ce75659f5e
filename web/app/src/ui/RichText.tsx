import { mentionedUser, mentionName } from "../state/people";
import { findLinks } from "../text/links";
import { isMentioned, splitMentions } from "../history/model";

/** A user's text, with its web addresses as links and its mentions marked. */
export function RichText({ text, mentions }: { text: string; mentions?: string[] }) {
  return (
    <>
      {findLinks(text).map(({ text, href }, i) => {
        if (!href && mentions) return splitMentions(text).map((part, j) => (j % 2 === 0 ? part : <Mention key={j} typed={part} mentions={mentions} />));
        if (!href) return text;
        // A link into this app, such as an invitation, opens in this tab.
        const here = href.startsWith(`${location.origin}${location.pathname}#/`);
        return (
          <a key={i} dir="ltr" href={href} title={href} target={here ? undefined : "_blank"} rel="noopener noreferrer">
            {text}
          </a>
        );
      })}
    </>
  );
}

/** The title has the username, because anyone can choose any name. */
function Mention({ typed, mentions }: { typed: string; mentions: string[] }) {
  if (!isMentioned(typed, mentions)) return <>@{typed}</>;
  return <b class="mention" dir="auto" title={`@${mentionedUser(typed)}`}>@{mentionName(typed)}</b>;
}
