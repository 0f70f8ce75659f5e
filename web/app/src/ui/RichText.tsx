import { findLinks } from "../text/links";
import { isMentioned, splitMentions } from "../text/mentions";

/** A user's text, with its web addresses as links and its mentions marked. */
export function RichText({ text, mentions }: { text: string; mentions?: string[] }) {
  return (
    <>
      {findLinks(text).map(({ text, href }, i) => {
        if (!href && mentions) return splitMentions(text).map((part, j) => (j % 2 === 0 ? part : isMentioned(part, mentions) ? <b key={j} class="mention" dir="ltr">@{part}</b> : `@${part}`));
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
