import { useRef, useState } from "preact/hooks";
import { get, type Result, type User } from "./api";
import { RecentCloses } from "./Connections";
import { formatDate, formatNumber, formatSize, formatUntrusted, sentence } from "./format";
import { Card, Table, Tag } from "./parts";
import { Purge } from "./Purge";

// The prefix keeps the browser from resolving the ids "." and "..".
const pathOf = (id: string): string => `v1/users/user:${encodeURIComponent(id)}`;

export function UserLookup() {
  const [id, setId] = useState("");
  const [result, setResult] = useState<Result<User> | "waiting">();
  const requests = useRef(0);

  async function lookUp(event: Event): Promise<void> {
    event.preventDefault();
    const request = ++requests.current;
    setResult("waiting");
    const answer = await get<User>(pathOf(id.trim().replace(/^user:/, "")));
    if (request === requests.current) setResult(answer);
  }

  return (
    <Card title="Users" note="Messages and contacts are never shown">
      <form class="controls" onSubmit={(event) => void lookUp(event)}>
        <label for="user">User id</label>
        <input id="user" class="input" required maxLength={256} autocomplete="off" autocapitalize="off" spellcheck={false}
          value={id} onInput={(e) => setId(e.currentTarget.value)} />
        <button class="button primary">Look up</button>
      </form>
      <div class="stack result" aria-live="polite">
        {result === "waiting" ? <p class="hint">Looking up…</p>
          : result?.value ? <Account found={result.value} />
          : result && <p class="error-text">{sentence(result.error)}</p>}
      </div>
    </Card>
  );
}

function Account({ found }: { found: User }) {
  const [user, setUser] = useState(found);
  const facts = {
    "Created": formatDate(user.createdAt),
    "Password": user.hasPassword ? "set" : "none",
    "Mailbox entries": `${formatNumber(user.mailboxEntries)} (${formatSize(Number(user.mailboxBytes))})`,
    "Groups": formatNumber(user.groups),
    "Blocked users": formatNumber(user.blocks),
  };
  return (
    <>
      <h3>{user.user} {user.banned && <Tag tone="bad">{user.bannedUntil ? `banned until ${formatDate(user.bannedUntil)}` : "banned"}</Tag>} <bdi class="muted">{user.name}</bdi></h3>
      <dl class="figures">
        {Object.entries(facts).map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}
      </dl>
      {user.devices.length === 0 ? <p class="hint">No device is linked.</p> : (
        <Table label="Devices" columns={["Device", "Name", "Last seen", "Entries waiting", "Linked"]}>
          {user.devices.map((d) => (
            <tr key={d.device}>
              <th scope="row">{d.device}</th>
              <td><bdi class="untrusted">{formatUntrusted(d.name || "–")}</bdi></td>
              <td>{d.online ? <Tag tone="good">online</Tag> : formatDate(d.lastSeen)}</td>
              <td>{formatNumber(d.waiting)}</td>
              <td>{formatDate(d.linkedAt)}</td>
            </tr>
          ))}
        </Table>
      )}
      <RecentCloses user={user.user} />
      <Purge user={user.user} path={pathOf(user.user)} onBanned={() => setUser({ ...user, banned: true, bannedUntil: undefined })} />
    </>
  );
}
