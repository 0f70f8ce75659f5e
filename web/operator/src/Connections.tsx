import { useEffect, useState } from "preact/hooks";
import { get, type Connection, type ConnectionList, type Result } from "./api";
import { formatNumber, formatSize, formatUntrusted, formatUptime, sentence } from "./format";
import { Card, Table, Unanswered } from "./parts";

/** The parameters of GET /v1/connections. */
type Query = Record<string, string>;

/** A node waits up to 24 s for a listing of millions of connections. */
const listingTimeoutMs = 27_000;

const filters = { user: "User", address: "Address", node: "Node" };
const peerColumns = ["User", "Device", "Node", "Address", "Client", "Transport", "Age"];

/**
 * Lists connections only when the operator submits the form, because each node must iterate over all its connections to
 * respond.
 */
export function Connections() {
  const [query, setQuery] = useState<Query>();

  function submit(event: Event & { currentTarget: HTMLFormElement }): void {
    event.preventDefault();
    const fields = [...new FormData(event.currentTarget)].map(([name, value]): [string, string] => [name, (value as string).trim()]);
    setQuery({ ...Object.fromEntries(fields.filter(([, value]) => value)), limit: "50" });
  }

  return (
    <Card title="Connections" note="WebSockets and event streams of all nodes">
      <form class="controls connection-query" onSubmit={submit}>
        <select class="input" name="closed" aria-label="Connections to show">
          <option value="">Open connections</option>
          <option value="true">Recent closes</option>
        </select>
        <select class="input" name="by" aria-label="List or count">
          <option value="">List</option>
          {["address", "client", "node"].map((column) => <option key={column} value={column}>Count by {column}</option>)}
        </select>
        {Object.entries(filters).map(([name, label]) => (
          <input key={name} class="input" name={name} aria-label={`Filter by ${name}`} placeholder={label} maxLength={256}
            autocomplete="off" autocapitalize="off" spellcheck={false} />
        ))}
        <button class="button">Show</button>
      </form>
      <div class="stack result" aria-live="polite">{query && <Answer query={query} />}</div>
    </Card>
  );
}

export function RecentCloses({ user }: { user: string }) {
  const [query] = useState<Query>({ user, closed: "true", limit: "10" });
  return <Answer query={query} />;
}

/** Repeats the request for each new query object. */
function Answer({ query }: { query: Query }) {
  const [answer, setAnswer] = useState<Result<ConnectionList> & { query: Query }>();
  useEffect(() => {
    let current = true;
    void get<ConnectionList>(`v1/connections?${new URLSearchParams(query).toString()}`, listingTimeoutMs).then((result) => {
      if (current) setAnswer({ ...result, query });
    });
    return () => { current = false; };
  }, [query]);

  if (answer?.query !== query) return <p class="hint">Asking the nodes…</p>;
  if (!answer.value) return <p class="error-text">{sentence(answer.error)}</p>;

  const { total, connections = [], counts = [], undercount, unanswered } = answer.value;
  const title = query["closed"] ? "Recent closes" : "Open connections";
  const shown = counts.reduce((sum, count) => sum + count.connections, connections.length);
  return (
    <>
      <p class="hint">{title}: {formatNumber(total)}{shown < total && `, of which ${formatNumber(shown)} are shown`}</p>
      {counts.length > 0 && (
        <Table label={`${title} by ${query["by"]}`} columns={[`By ${query["by"]}`, "Connections"]}>
          {counts.map((c) => (
            <tr key={c.value}><th scope="row"><bdi class="untrusted">{formatUntrusted(c.value || "–")}</bdi></th><td>{formatNumber(c.connections)}</td></tr>
          ))}
        </Table>
      )}
      {connections.length > 0 && (
        <Table label={title} columns={[...peerColumns, ...(query["closed"] ? ["Closed", "Code", "Reason"] : ["Unsent"])]}>
          {connections.map((connection, i) => <Row key={i} connection={connection} />)}
        </Table>
      )}
      {undercount && <p class="hint">The nodes left out their smallest counts, so a sum can be too low by up to {undercount}.</p>}
      <Unanswered nodes={unanswered} missing="connections" />
    </>
  );
}

function Row({ connection: c }: { connection: Connection }) {
  return (
    <tr>
      <th scope="row"><bdi class="untrusted">{c.user ?? "–"}</bdi></th>
      <td>{c.device ?? "–"}</td>
      <td>{c.node}</td>
      <td>{c.address ?? "–"}</td>
      <td><bdi class="untrusted">{formatUntrusted(c.client ?? "–")}</bdi></td>
      <td>{c.transport}</td>
      <td>{formatUptime(c.ageSeconds)}</td>
      {c.closedAt ? (
        <>
          <td>{new Date(c.closedAt).toLocaleString()}</td>
          <td>{c.code}</td>
          <td class="wraps"><bdi>{formatUntrusted(c.reason ?? "")}</bdi></td>
        </>
      ) : <td>{formatSize(c.unsentBytes)}</td>}
    </tr>
  );
}
