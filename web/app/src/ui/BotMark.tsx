import { profileOf } from "../state/people";
import { t } from "../text/language";

export function BotMark({ user }: { user: string }) {
  return profileOf(user).bot ? <span class="bot-mark">{t("Bot")}</span> : null;
}
