import { languageKey, languages, t } from "../text/language";
import { Choices } from "./Choices";
import { showDialog } from "./Dialog";

export function chooseLanguage(): void {
  const options: [string, string][] = [["", t("Same as this browser")], ...Object.entries(languages)];
  const choose = (code: string) => {
    localStorage.setItem(languageKey, code);
    location.reload();
  };
  const text = t("The translations were made by an AI model, and may have mistakes. Changing the language reloads the app.");
  showDialog(<Choices title={t("Language")} text={text} options={options} value={localStorage.getItem(languageKey) ?? ""} onChoose={choose} />);
}
