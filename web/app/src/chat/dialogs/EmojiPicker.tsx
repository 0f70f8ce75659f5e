import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { moveFocus } from "../../ui/Menu";

const sets = {
  Faces: "😀 😃 😄 😁 😆 😅 😂 🤣 🙂 🙃 😉 😊 😇 🥰 😍 🤩 😘 😋 😜 🤪 🤗 🤭 🤫 🤔 🤐 🤨 😐 😶 😏 😒 🙄 😬 😌 😔 😴 😷 🤒 🤢 🥵 🥶 🤯 🥳 😎 🤓 😕 😟 😮 😲 😳 🥺 😨 😢 😭 😱 😞 😩 🥱 😤 😡 💀 🤡 👻 🤖 🙈",
  Gestures: "👍 👎 👌 ✌️ 🤞 🤟 🤙 👈 👉 👆 👇 👋 ✋ 👊 👏 🙌 🤝 🙏 💪 👀 🧠 🤷 🤦 🙋",
  Symbols: "❤️ 🧡 💛 💚 💙 💜 🖤 💔 💯 ✅ ❌ ❓ ❗ ⚠️ ⭐ ✨ 🔥 💥 💤 💬 ➕ ➖ 🟢 🔴",
  Nature: "🐶 🐱 🦊 🐻 🐼 🐸 🐧 🐦 🦉 🐝 🐛 🐢 🌱 🌲 🌻 🌹 🍀 🍁 ☀️ 🌙 🌈 🌧️ ❄️ 🌊",
  Food: "🍎 🍌 🍓 🍉 🥑 🥐 🧀 🍕 🍔 🌮 🍜 🍣 🥗 🍿 🍰 🎂 🍪 🍫 🍦 ☕ 🍵 🍺 🍷 🥂",
  Things: "🎉 🎁 🎈 🏆 ⚽ 🎮 🎵 🎨 📷 💻 📱 📞 📅 📌 📎 📝 📚 📈 💡 🔑 🔒 🔧 ⏰ 💰 🚀 ✈️ 🚗 🚲 🚆 🏠 🏖️ ⛰️",
};

export function EmojiPicker({ onPick }: { onPick: (emoji: string) => void }) {
  const pick = (emoji: string) => {
    closeDialog();
    onPick(emoji);
  };
  return (
    <Dialog title={t("Emoji")} class="emoji-picker">
      {Object.entries(sets).map(([name, emojis], set) => (
        <div key={name} class="emoji-set" role="toolbar" aria-label={name} onKeyDown={(event) => moveFocus(event, "button")}>
          <h3 class="hint">{name}</h3>
          {emojis.split(" ").map((emoji, i) => (
            <button key={emoji} type="button" tabIndex={i === 0 ? 0 : -1} autofocus={set + i === 0} onClick={() => pick(emoji)}>
              {emoji}
            </button>
          ))}
        </div>
      ))}
    </Dialog>
  );
}
