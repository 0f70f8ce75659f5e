// The dialogs that send a place or a contact card.
import type { MessageContent } from "@rookery/client/chats";
import { useState } from "preact/hooks";
import { isGroup } from "../../../../client/src/internal";
import { takeReply } from "../../state/drafts";
import { nameOf } from "../../state/people";
import { send } from "../../state/sending";
import { parseCoordinates } from "../../text/coordinates";
import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { Icon } from "../../ui/Icon";
import { attempt } from "../../ui/toast";
import { Picker } from "./Picker";

function share(chat: string, content: MessageContent): void {
  closeDialog();
  attempt(send(chat, content, takeReply(chat)));
}

function TextField({ label, value, onText, ...rest }: { label: string; value: string; onText: (text: string) => void; placeholder?: string; required?: boolean; pattern?: string; inputMode?: "tel" | "email" }) {
  return (
    <label class="field">
      {label}
      <input dir="auto" value={value} maxLength={200} autocomplete="off" onInput={(event) => onText(event.currentTarget.value)} {...rest} />
    </label>
  );
}

export function ShareLocation({ chat }: { chat: string }) {
  const [place, setPlace] = useState<{ text: string; accuracyMeters?: number }>({ text: "" });
  const [name, setName] = useState("");
  const [locating, setLocating] = useState(false);
  const [error, setError] = useState("");
  const locate = () => {
    setLocating(true);
    setError("");
    navigator.geolocation.getCurrentPosition(
      ({ coords }) => {
        setLocating(false);
        setPlace({ text: `${coords.latitude.toFixed(5)}, ${coords.longitude.toFixed(5)}`, accuracyMeters: Math.round(coords.accuracy) });
      },
      () => {
        setLocating(false);
        setError(t("Your location is not available. Allow this site to use it, or enter coordinates."));
      },
      { enableHighAccuracy: true, timeout: 15_000 },
    );
  };
  const submit = (event: Event) => {
    event.preventDefault();
    const coordinates = parseCoordinates(place.text);
    if (coordinates) share(chat, { type: "location", ...coordinates, accuracyMeters: place.accuracyMeters, name: name.trim() });
    else setError(t("Enter the latitude and the longitude in degrees, such as 52.5163, 13.3777."));
  };
  return (
    <Dialog title={t("Send a location")}>
      <form class="stack" onSubmit={submit}>
        <button type="button" class="button" autofocus onClick={locate}>
          {locating ? <span class="spinner" /> : <Icon name="location" size={18} />}
          {t("Use my current location")}
        </button>
        <TextField label={t("Coordinates")} placeholder="52.5163, 13.3777" required value={place.text} onText={(text) => setPlace({ text })} />
        <TextField label={t("Name of the place (optional)")} value={name} onText={setName} />
        {error && (
          <p class="error-text" role="alert">
            {error}
          </p>
        )}
        <div class="actions">
          <button class="button primary">{t("Send")}</button>
        </div>
      </form>
    </Dialog>
  );
}

export function ShareContact({ chat }: { chat: string }) {
  const [card, setCard] = useState<{ name: string; user?: string; phone: string; email: string }>();
  if (!card) {
    return (
      <Dialog title={t("Send a contact")}>
        <Picker filter={(id) => !isGroup(id)} empty={t("There is no contact to choose from.")} onPick={(user) => setCard({ user, name: nameOf(user), phone: "", email: "" })} />
        <button type="button" class="button" onClick={() => setCard({ name: "", phone: "", email: "" })}>
          {t("Someone else")}
        </button>
      </Dialog>
    );
  }
  const submit = (event: Event) => {
    event.preventDefault();
    share(chat, { type: "contact", name: card.name.trim(), user: card.user, phones: [card.phone.trim()].filter(Boolean), emails: [card.email.trim()].filter(Boolean) });
  };
  return (
    <Dialog key="card" title={t("Send a contact")}>
      <form class="stack" onSubmit={submit}>
        <TextField label={t("Name")} required pattern=".*\S.*" value={card.name} onText={(name) => setCard({ ...card, name })} />
        <TextField label={t("Phone (optional)")} inputMode="tel" value={card.phone} onText={(phone) => setCard({ ...card, phone })} />
        <TextField label={t("Email (optional)")} inputMode="email" value={card.email} onText={(email) => setCard({ ...card, email })} />
        <div class="actions">
          <button class="button primary">{t("Send")}</button>
        </div>
      </form>
    </Dialog>
  );
}
