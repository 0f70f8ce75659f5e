import { useState } from "preact/hooks";
import { Card } from "./parts";
import { refused, setToken, token } from "./token";

export function SignIn() {
  const [text, setText] = useState("");

  function submit(event: Event): void {
    event.preventDefault();
    setToken(text.trim());
  }

  return (
    <Card title="This admin address is locked" note="The token is in the node's admin-token-file, or else in the file local-admin-token in its data directory">
      <form class="controls" onSubmit={submit}>
        <label for="token">Admin token</label>
        <input id="token" class="input" type="password" required autofocus autocomplete="off" maxLength={1024}
          pattern="\s*[ -~]+\s*" title="Printable ASCII characters" value={text} onInput={(e) => setText(e.currentTarget.value)} />
        <button class="button primary">Sign in</button>
      </form>
      <div class="result" aria-live="polite">
        {token.value && (refused.value === token.value ? <p class="error-text">The node refuses this token.</p> : <p class="hint">Checking…</p>)}
      </div>
    </Card>
  );
}
